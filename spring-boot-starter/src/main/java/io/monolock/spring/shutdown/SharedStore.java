// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.shutdown;

import io.monolock.store.ForwardingLockStore;
import io.monolock.store.LockStore;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * A store that several lockers share. No locker closes it, because the others may still hold locks.
 * {@link LockerShutdown} closes it after all lockers.
 */
public final class SharedStore extends ForwardingLockStore {

  public SharedStore(LockStore store) {
    super(store);
  }

  @Override
  protected LockStore wrap(LockStore view) {
    return new SharedStore(view);
  }

  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }

  /** Lets a locker recognize the locks that another locker holds in the same store. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof SharedStore shared && Objects.equals(store, shared.store);
  }

  @Override
  public int hashCode() {
    return store.hashCode();
  }
}
