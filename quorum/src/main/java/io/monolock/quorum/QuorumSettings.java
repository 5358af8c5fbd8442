// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * The settings of one quorum, which all its calls share.
 *
 * @param timer clock and timer of all time limits
 * @param memberTimeout how long a member may take to answer
 * @param largestTtl how long any lock in the members lives at most
 * @param restartedMembersVoteAtOnce whether members that may have forgotten locks vote all the same
 * @param random where delays are drawn that must not be the same for all
 */
record QuorumSettings(
    Scheduler timer,
    Duration memberTimeout,
    Duration largestTtl,
    boolean restartedMembersVoteAtOnce,
    Supplier<? extends RandomGenerator> random) {

  /** After this time without an answer, the connection to a member may be dead. */
  static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** A member that has answered nothing for this time is told of in the log. */
  static final Duration UNTIL_REPORTED = Duration.ofSeconds(10);

  /** How many times as long as others the first call to a member may take. */
  static final int FIRST_CALL = 3;

  /** How long a member may take to be declared new. No caller waits for a lock then. */
  static final Duration SET_UP = Duration.ofSeconds(10);

  /** How long a member must have forgotten nothing to vote, as clocks differ by 1 %. */
  Duration untilForgotten() {
    return restartedMembersVoteAtOnce ? Duration.ZERO : largestTtl.plus(largestTtl.dividedBy(50));
  }

  long now() {
    return timer.now(TimeUnit.NANOSECONDS);
  }

  /** Completes after the delay; never if the timer is disposed. */
  Mono<Void> delay(Duration delay) {
    return Mono.create(sink -> sink.onCancel(after(delay, sink::success)));
  }

  /** Runs the action after the delay; never if the timer is disposed. */
  Disposable after(Duration delay, Runnable action) {
    try {
      return timer.schedule(action, delay.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      return Disposables.disposed();
    }
  }
}
