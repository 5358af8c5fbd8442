// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockNotAcquiredException;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.store.LockStore;
import java.util.Collections;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import reactor.util.context.ContextView;

/** A running body, as the acquisitions in it find it in their context. */
public interface EnclosingScope extends EnclosingLocks {

  /** Returns the keys that the scopes around this body hold in the selected stores. */
  Set<String> heldKeys(Predicate<LockStore> stores);

  /** Returns whether a scope around a call holds one of the keys in an equal store. */
  static boolean holdsAny(ContextView call, LockStore store, Set<String> keys) {
    return !Collections.disjoint(keys, keysAround(call, each -> Objects.equals(each, store)));
  }

  /** Returns the keys that the scopes around a call hold in the selected stores. */
  static Set<String> keysAround(ContextView call, Predicate<LockStore> stores) {
    return EnclosingLocks.of(call) instanceof EnclosingScope scope
        ? scope.heldKeys(stores)
        : Set.of();
  }

  /** Adds the keys that a waiter holds itself to its timeout, as they may be the cause. */
  static LockNotAcquiredException explain(LockNotAcquiredException timeout, ContextView waiter) {
    Set<String> held = keysAround(waiter, anyStore -> true); // Two stores may share a server.
    if (held.isEmpty()) {
      return timeout;
    }
    return timeout.withHint(
        "An enclosing call holds "
            + Text.shown(held)
            + (Collections.disjoint(held, timeout.keys())
                ? ". If the holder is waiting for one of these keys, lock all keys in one call or"
                    + " always in the same order."
                : ", so this call may be waiting for its own caller. Use a ReentrantLocker, or"
                    + " make this call after the enclosing one."));
  }
}
