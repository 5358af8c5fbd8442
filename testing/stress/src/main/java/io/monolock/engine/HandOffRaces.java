// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import java.time.Duration;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;

/**
 * Races with a local handoff or a transfer. The lock is delivered once, goes to the next waiter, or
 * is released.
 */
public final class HandOffRaces {

  private HandOffRaces() {}

  /** The first waiter cancels during the local handoff to it. */
  @JCStressTest
  @Outcome(
      id = {"served", "cancelled, then served"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusHandOff {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> first = locker.waiter();
    private final RecordingSubscriber<Lock> next = locker.waiter();

    @Actor
    public void cancel() {
      first.cancel();
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcomeAfterCancel(first, next);
    }
  }

  /** The first waiter cancels while a store command transfers the lock to it. */
  @JCStressTest
  @Outcome(
      id = {"served", "cancelled, then served"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusTransfer {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> first = locker.waiterNeedingTransfer();
    private final RecordingSubscriber<Lock> next = locker.waiter();

    @Actor
    public void cancel() {
      first.cancel();
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcomeAfterCancel(first, next);
    }
  }

  /** The first waiter times out during the local handoff to it. */
  @JCStressTest
  @Outcome(
      id = {"served", "timed out"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class TimeoutVersusHandOff {
    private static final Duration TIMEOUT = Duration.ofMillis(20);

    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> waiter = locker.waiterFor(TIMEOUT);

    @Actor
    public void timeOut() {
      locker.timer.advance(TIMEOUT);
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      locker.settle();
      result.r1 =
          waiter.gotOneError(LockNotAcquiredException.class)
              ? locker.ifNothingLeaked("timed out")
              : locker.outcome(waiter);
    }
  }

  /** The holder reads its owner token during the handoff. It must not get the next holder's. */
  @JCStressTest
  @Outcome(
      id = {"served with the same token", "served with a new token"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class TokenReadVersusHandOff {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> next = locker.waiter();
    private final String storedToken = locker.store.holder();
    private String readToken = "";

    @Actor
    public void readToken() {
      readToken = holder.value().token();
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      locker.settle();
      boolean isReused = storedToken.equals(locker.store.holder());
      result.r1 =
          isReused && readToken.equals(storedToken)
              ? "token disclosed"
              : locker.outcome(next) + (isReused ? " with the same token" : " with a new token");
    }
  }

  /** The replies to a transfer and to the waiter's own earlier attempt both grant the lock. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class AttemptVersusTransfer {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> waiter;
    private final Runnable attemptReply;
    private final Runnable transferReply;

    public AttemptVersusTransfer() {
      RecordingSubscriber<Lock> holder = locker.waiter();
      locker.store.holdCalls();
      waiter = locker.waiterNeedingTransfer();
      Runnable attempt = locker.store.nextHeld();
      locker.store.holdReplies();
      StressLocker.release(holder);
      transferReply = locker.store.nextHeld();
      attempt.run();
      attemptReply = locker.store.nextHeld();
      locker.store.holdNothing();
    }

    @Actor
    public void replyToAttempt() {
      attemptReply.run();
    }

    @Actor
    public void replyToTransfer() {
      transferReply.run();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcome(waiter);
    }
  }

  /** A waiter joins while the locker yields the key to other processes after its time slice. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class JoinVersusYield {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> first = locker.waiter();
    private RecordingSubscriber<Lock> newcomer = new RecordingSubscriber<>();

    public JoinVersusYield() {
      locker.timer.advance(Duration.ofMillis(150));
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Actor
    public void join() {
      newcomer = locker.waiter();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcome(first, newcomer);
    }
  }
}
