// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.Lock;
import io.monolock.LockerClosedException;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;

/** Races with closing the locker. Every waiter terminates, close completes and no key is left. */
public final class CloseRaces {

  private CloseRaces() {}

  private static String outcome(
      StressLocker locker, RecordingSubscriber<Lock> waiter, RecordingSubscriber<Void> close) {
    locker.settle();
    boolean isRejected = waiter.gotOneError(LockerClosedException.class);
    if (!isRejected && !waiter.gotOneValue()) {
      return "no single outcome";
    }
    if (!close.gotCompletion()) {
      return "close hangs";
    }
    return locker.ifNothingLeaked(isRejected ? "rejected" : "served");
  }

  /** The locker is closed while a caller subscribes to an acquisition. */
  @JCStressTest
  @Outcome(
      id = {"served", "rejected"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CloseVersusJoin {
    private final StressLocker locker = new StressLocker();
    private RecordingSubscriber<Lock> waiter = new RecordingSubscriber<>();
    private RecordingSubscriber<Void> close = new RecordingSubscriber<>();

    @Actor
    public void close() {
      close = locker.close();
    }

    @Actor
    public void join() {
      waiter = locker.waiter();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = outcome(locker, waiter, close);
    }
  }

  /** The locker is closed during a local handoff. */
  @JCStressTest
  @Outcome(
      id = {"served", "rejected"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CloseVersusHandOff {
    private final StressLocker locker = new StressLocker();
    private final RecordingSubscriber<Lock> holder = locker.waiter();
    private final RecordingSubscriber<Lock> waiter = locker.waiter();
    private RecordingSubscriber<Void> close = new RecordingSubscriber<>();

    @Actor
    public void close() {
      close = locker.close();
    }

    @Actor
    public void release() {
      StressLocker.release(holder);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = outcome(locker, waiter, close);
    }
  }
}
