// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Finds the result of a release for keys that stay held because of a {@link Loan}. */
final class InheritedKeysCheck extends Release {

  private final LockKeys endedLock;

  InheritedKeysCheck(
      Lease lease,
      LockKeys keys,
      LockKeys endedLock,
      Hold hold,
      boolean holdWasValid,
      CompositeRelease whole) {
    super(lease, keys, hold, holdWasValid, whole);
    this.endedLock = endedLock;
  }

  @Override
  void onStart() {
    CheckCommand command = new CheckCommand();
    command.startTimeout();
    lease.submit(command);
  }

  /** A failed check is not reported, because the keys stay held either way. */
  @Override
  @Nullable StoreFailure lastFailure() {
    return null;
  }

  private void onChecked(boolean owned) {
    if (!isFinished()) {
      finish(holdWasValid && owned ? Result.OWNED : Result.gone(holdWasValid));
      lease.listener().onKeysFreed(endedLock, lease);
    }
  }

  private final class CheckCommand extends LeaseCommand<Duration> {

    CheckCommand() {
      super(lease, Kind.EXTEND, keys, requireNonNull(hold).context());
    }

    @Override
    protected Mono<Duration> call() {
      return lease.store().remaining(keys, lease.token());
    }

    @Override
    protected void onResponse(Duration ttl) {
      onChecked(!ttl.isZero());
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      onChecked(true);
    }
  }
}
