// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.Lock;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;

/** Races in the local wait queue. No waiter may be left waiting for a free key. */
public final class QueueRaces {

  private QueueRaces() {}

  /** A waiter joins while the holder's release removes the queue. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class JoinVersusRelease {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder;
    private RecordingSubscriber<Lock> newcomer = new RecordingSubscriber<>();

    /** The holder waits for the lock first, because an uncontended lock has no queue. */
    public JoinVersusRelease() {
      RecordingSubscriber<Lock> first = locker.waiter();
      holder = locker.waiter();
      StressLocker.release(first);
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
      result.r1 = locker.outcomeWithLaterWaiter(newcomer);
    }
  }

  /** Two waiters join concurrently, and one of their threads then releases the lock. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class TwoJoinsVersusRelease {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private RecordingSubscriber<Lock> one = new RecordingSubscriber<>();
    private RecordingSubscriber<Lock> other = new RecordingSubscriber<>();

    @Actor
    public void joinAndRelease() {
      one = locker.waiter();
      StressLocker.release(holder);
    }

    @Actor
    public void join() {
      other = locker.waiter();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      locker.settle();
      result.r1 = one.gotNothing() ? locker.outcome(other, one) : locker.outcome(one, other);
    }
  }

  /** A waiter joins while the cancellation of the only other waiter removes the queue. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class JoinVersusCancel {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> cancelled;
    private final int attemptsBefore;
    private RecordingSubscriber<Lock> newcomer = new RecordingSubscriber<>();

    public JoinVersusCancel() {
      locker.store.takeForAnotherProcess();
      cancelled = locker.waiter();
      attemptsBefore = locker.store.attempts();
    }

    @Actor
    public void cancel() {
      cancelled.cancel();
    }

    @Actor
    public void join() {
      newcomer = locker.waiter();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      if (locker.store.attempts() == attemptsBefore) {
        result.r1 = "no attempt";
        return;
      }
      locker.store.free();
      locker.store.wakeUp();
      result.r1 = locker.outcomeWithLaterWaiter(newcomer);
    }
  }

  /** Another process releases the lock while a refusal is in flight to the first waiter. */
  @JCStressTest
  @Outcome(id = "served", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class WakeUpVersusRefusal {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> waiter;
    private final Runnable refusal;

    public WakeUpVersusRefusal() {
      locker.store.takeForAnotherProcess();
      waiter = locker.waiter();
      locker.store.holdReplies();
      locker.store.wakeUp();
      locker.settle();
      refusal = locker.store.nextHeld();
      locker.store.holdNothing();
    }

    @Actor
    public void refuse() {
      refusal.run();
    }

    @Actor
    public void wakeUp() {
      locker.store.free();
      locker.store.wakeUp();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcome(waiter);
    }
  }

  /** The first waiter cancels while its grant arrives. */
  @JCStressTest
  @Outcome(
      id = {"served", "cancelled, then served"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusGrant {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> first;
    private final RecordingSubscriber<Lock> next;
    private final Runnable grant;

    public CancelVersusGrant() {
      locker.store.holdReplies();
      first = locker.waiter();
      next = locker.waiter();
      grant = locker.store.nextHeld();
      locker.store.holdNothing();
    }

    @Actor
    public void cancel() {
      first.cancel();
    }

    @Actor
    public void reply() {
      grant.run();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = locker.outcomeAfterCancel(first, next);
    }
  }

  /** A caller cancels while its attempt is being sent. */
  @JCStressTest
  @Outcome(
      id = {"served", "cancelled"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusAttempt {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> caller = new RecordingSubscriber<>();

    @Actor
    public void acquire() {
      locker.acquire(caller);
    }

    @Actor
    public void cancel() {
      caller.cancel();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      locker.settle();
      result.r1 =
          caller.gotNothing() ? locker.ifNothingLeaked("cancelled") : locker.outcome(caller);
    }
  }
}
