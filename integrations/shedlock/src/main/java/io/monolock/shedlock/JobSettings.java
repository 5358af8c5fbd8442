// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import static java.util.Objects.requireNonNullElse;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import reactor.core.Exceptions;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;
import reactor.util.retry.RetryBackoffSpec;

/**
 * What all jobs of a provider have in common.
 *
 * @param options the options of a job's lock; their TTL is the short lease
 */
record JobSettings(
    BlockingLocker locker, LockOptions options, boolean shortLease, Scheduler timer) {

  /** Spaces the retries during an outage. The locker's own spec may give up at once. */
  static final RetryBackoffSpec BACKOFF =
      Retry.backoff(Long.MAX_VALUE, Duration.ofMillis(50)).maxBackoff(Duration.ofMillis(500));

  /** Lettuce's default command timeout, for which {@code RedisLockProvider} waits. */
  private static final Duration DEFAULT_WAIT_FOR_STORE = Duration.ofSeconds(60);

  static JobSettings of(ReactiveLocker locker, Scheduler timer) {
    BlockingLocker blocking = BlockingLocker.of(locker);
    LockOptions defaults = locker.defaults();
    // A job can change both limits while it runs, so JobLock applies them instead of the locker.
    LockOptions options =
        defaults
            .permits(1)
            .weight(1)
            .autoRefresh(false)
            .holdAtLeast(Duration.ZERO)
            .holdUntilCommit(false)
            .retry(BACKOFF)
            .waitForStore(
                defaults.waitForStore().isZero()
                    ? DEFAULT_WAIT_FOR_STORE
                    : defaults.waitForStore());
    return new JobSettings(blocking, options, false, timer);
  }

  JobSettings withShortLease(boolean on) {
    return new JobSettings(locker, options, on, timer);
  }

  /** Makes a call with these settings, and again with the short lease if the store refuses it. */
  <T> T withAcceptedLease(Function<JobSettings, T> call) {
    try {
      return call.apply(this);
    } catch (IllegalArgumentException | LockStoreException e) {
      if (shortLease
          || (e instanceof LockStoreException failure
              && failure.reason() != StoreProblem.Reason.MISUSE)) {
        throw e;
      }
      return call.apply(withShortLease(true));
    }
  }

  /** Repeats a store call through an outage, for a time that counts from now. */
  <T> Mono<T> retried(Mono<T> call, Duration limit) {
    long startedAt = now();
    return call.retryWhen(
        BACKOFF
            .scheduler(timer)
            .filter(
                error ->
                    error instanceof LockStoreException failure
                        && failure.isTransient()
                        && since(startedAt).compareTo(limit) < 0));
  }

  /** Waits for a result. Interrupts do not end the wait. */
  static <T> Optional<T> await(Mono<T> result) {
    String thread = Thread.currentThread().getName();
    // Lettuce does not mark its threads as non-blocking, yet the awaited reply may need one.
    if (Schedulers.isInNonBlockingThread() || thread.startsWith("lettuce-")) {
      throw new IllegalStateException(
          "Cannot wait for the lock of a job on the non-blocking thread "
              + thread
              + ". Make the call on Schedulers.boundedElastic().");
    }
    try {
      return Optional.ofNullable(result.toFuture().join());
    } catch (CompletionException e) {
      throw Exceptions.propagate(requireNonNullElse(e.getCause(), e));
    }
  }

  Duration waitForStore() {
    return options.waitForStore();
  }

  long now() {
    return timer.now(TimeUnit.NANOSECONDS);
  }

  Duration since(long time) {
    return Duration.ofNanos(now() - time);
  }
}
