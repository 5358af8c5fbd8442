// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.reactor.Leadership.Status;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.util.retry.Retry;
import reactor.util.retry.RetryBackoffSpec;

/**
 * One subscription of {@link Leadership#whileLeader}: reports its status, and decides whether a
 * failure ends it or starts another election.
 *
 * <p>The Kotlin adapter's {@code Election} applies the same rules and pauses. Change both together.
 */
final class ElectionAttempt {

  private static final long FIRST_PAUSE = Duration.ofMillis(100).toMillis();
  private static final long LONGEST_PAUSE = Duration.ofSeconds(5).toMillis();

  private final LeadershipState state;
  private volatile @Nullable Lock lock;
  private volatile @Nullable Throwable workError;
  private volatile long pause = FIRST_PAUSE;

  ElectionAttempt(LeadershipState state) {
    this.state = state;
  }

  @Nullable Lock lock() {
    return lock;
  }

  void elected(Lock lock) {
    this.lock = lock;
    pause = FIRST_PAUSE;
    state.changed(this, Status.LEADING, null);
  }

  /** Records the work's error, and returns it. */
  Throwable workFailed(Throwable e) {
    workError = e;
    return e;
  }

  /**
   * Wraps the user's retry spec to report each failed attempt, so that a store error is visible
   * during the wait.
   */
  Retry reporting(Retry retry) {
    if (retry instanceof RetryBackoffSpec backoff) {
      return backoff.doBeforeRetry(signal -> attemptFailed(signal.failure()));
    }
    return Retry.from(
        signals ->
            retry.generateCompanion(signals.doOnNext(signal -> attemptFailed(signal.failure()))));
  }

  private void attemptFailed(Throwable failure) {
    if (failure instanceof LockStoreException trouble) {
      state.changed(this, Status.TROUBLED, trouble);
    } else {
      state.changed(this, Status.WAITING, null);
    }
  }

  /** Contends again only after a pause, because the store may be failing. */
  Retry retryAfterPause(Scheduler timer) {
    return Retry.from(
        signals ->
            signals
                .concatMap(
                    signal ->
                        mayRetry(signal.failure())
                            ? Mono.delay(pauseAfter((LockException) signal.failure()), timer)
                            // Without hide(), Reactor throws a fatal error instead of emitting it.
                            : Mono.error(signal.failure()).hide())
                .onErrorStop());
  }

  @SuppressWarnings("ReferenceEquality") // compares identity to recognize the work's own error
  private boolean mayRetry(Throwable failure) {
    if (failure == workError && !isLossOfOwnLock(failure)) {
      return false;
    }
    return failure instanceof LockLostException
        || failure instanceof LockNotAcquiredException
        || (failure instanceof LockStoreException error && mayRecover(error));
  }

  /** An administrator can repair a login or a server, but not a misuse or a closed store. */
  private static boolean mayRecover(LockStoreException error) {
    return error.isTransient()
        || (error.reason() != Reason.MISUSE && error.reason() != Reason.UNAVAILABLE);
  }

  /** The work may have failed with the loss that its own lock signalled. */
  private boolean isLossOfOwnLock(Throwable failure) {
    Lock own = lock;
    return failure instanceof LockLostException loss
        && own != null
        && !own.isValid()
        && own.keys().equals(loss.keys());
  }

  private Duration pauseAfter(LockException failure) {
    if (failure instanceof LockStoreException) {
      state.changed(this, Status.TROUBLED, failure);
    } else {
      state.changed(this, Status.WAITING, failure instanceof LockLostException ? failure : null);
    }
    long millis = pause;
    pause = Math.min(2 * millis, LONGEST_PAUSE);
    return Duration.ofMillis(millis / 2 + ThreadLocalRandom.current().nextLong(millis / 2 + 1));
  }
}
