// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import java.time.Duration;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;
import reactor.core.publisher.Mono;

/** Races with the reply to a release. A subscriber gets one result, or none after cancelling. */
public final class ReleaseRaces {

  private ReleaseRaces() {}

  /** A release whose reply the store holds back. */
  private static final class PendingRelease {
    final StressLocker locker = new StressLocker();
    final RecordingSubscriber<Boolean> subscriber = new RecordingSubscriber<>();
    final Runnable reply;
    private final Mono<Boolean> result;

    PendingRelease() {
      RecordingSubscriber<Lock> holder = locker.waiter();
      locker.store.holdReplies();
      StressLocker.release(holder);
      result = holder.value().release();
      reply = locker.store.nextHeld();
    }

    void subscribe() {
      result.subscribe(subscriber);
    }

    String outcome() {
      locker.settle();
      if (subscriber.gotNothing()) {
        return "nothing";
      }
      if (subscriber.gotOneValue()) {
        return "result";
      }
      return subscriber.gotOneError(LockStoreException.class)
          ? "store error"
          : "unexpected signals";
    }
  }

  /** The reply arrives while a caller subscribes to the result. */
  @JCStressTest
  @Outcome(id = "result", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class ReplyVersusSubscribe {
    private final PendingRelease release = new PendingRelease();

    @Actor
    public void reply() {
      release.reply.run();
    }

    @Actor
    public void subscribe() {
      release.subscribe();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = release.outcome();
    }
  }

  /** The reply arrives while the subscriber cancels. */
  @JCStressTest
  @Outcome(
      id = {"result", "nothing"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class ReplyVersusCancel {
    private final PendingRelease release = new PendingRelease();

    public ReplyVersusCancel() {
      release.subscribe();
    }

    @Actor
    public void reply() {
      release.reply.run();
    }

    @Actor
    public void cancel() {
      release.subscriber.cancel();
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = release.outcome();
    }
  }

  /** The reply arrives while the command times out. */
  @JCStressTest
  @Outcome(
      id = {"result", "store error"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class ReplyVersusTimeout {
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(2);

    private final PendingRelease release = new PendingRelease();

    public ReplyVersusTimeout() {
      release.subscribe();
      release.locker.timer.jump(COMMAND_TIMEOUT.minusNanos(1));
    }

    @Actor
    public void reply() {
      release.reply.run();
    }

    @Actor
    public void timeOut() {
      release.locker.timer.advance(Duration.ofNanos(1));
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = release.outcome();
    }
  }
}
