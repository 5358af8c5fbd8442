// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.engine.handle.SignalSerializer;
import io.monolock.engine.runtime.CallbackExecutor;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;

/** Races in the delivery of signals, which must be serial and in order. */
public final class SignalRaces {

  private SignalRaces() {}

  /** A body emits an element while its lock is lost. Nothing may follow the error. */
  @JCStressTest
  @Outcome(
      id = {"element, error", "error"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class ElementVersusLoss {
    private final SignalLog log = new SignalLog();
    private final SignalSerializer<Integer> signals =
        new SignalSerializer<>(
            log,
            e -> {
              throw new IllegalStateException("the subscriber must not throw", e);
            });

    @Actor
    public void emit() {
      signals.next(1);
    }

    @Actor
    public void lose() {
      signals.discardElements();
      signals.error(new IllegalStateException("lost"));
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = log.signals;
    }
  }

  /** Not synchronized, because signals must be serial. */
  private static final class SignalLog implements CoreSubscriber<Integer> {
    private String signals = "";

    private void add(String signal) {
      signals = signals.isEmpty() ? signal : signals + ", " + signal;
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Integer value) {
      add("element");
    }

    @Override
    public void onError(Throwable e) {
      add("error");
    }

    @Override
    public void onComplete() {
      add("completion");
    }
  }

  /** Two threads submit callbacks while a saturated scheduler starts to accept tasks again. */
  @JCStressTest
  @Outcome(id = "in order", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CallbacksVersusSaturation {
    private static final Duration RETRY_DELAY = Duration.ofMillis(200);
    private static final int PER_THREAD = 3;

    private final ManualScheduler timer = new ManualScheduler();
    private final ManualScheduler publishOn = new ManualScheduler();
    private final CallbackExecutor executor = new CallbackExecutor(timer, publishOn);

    // Not synchronized, so that callbacks that run concurrently lose an entry.
    private final int[] executed = new int[2 * PER_THREAD];
    private int count;

    public CallbacksVersusSaturation() {
      publishOn.setSaturated(true);
    }

    @Actor
    public void submitAndRecover() {
      submit(0);
      publishOn.setSaturated(false);
      timer.advance(RETRY_DELAY);
    }

    @Actor
    public void submitOnly() {
      submit(PER_THREAD);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      timer.advance(RETRY_DELAY);
      publishOn.advance(Duration.ZERO);
      if (count != executed.length) {
        result.r1 = "lost or concurrent";
      } else {
        result.r1 = isInOrder(0) && isInOrder(PER_THREAD) ? "in order" : "out of order";
      }
    }

    private void submit(int firstId) {
      for (int i = 0; i < PER_THREAD; i++) {
        int id = firstId + i;
        executor.execute(() -> record(id));
      }
    }

    private void record(int id) {
      int next = count;
      executed[next] = id;
      count = next + 1;
    }

    private boolean isInOrder(int firstId) {
      return Arrays.equals(
          Arrays.stream(executed)
              .filter(id -> id >= firstId && id < firstId + PER_THREAD)
              .toArray(),
          IntStream.range(firstId, firstId + PER_THREAD).toArray());
    }
  }
}
