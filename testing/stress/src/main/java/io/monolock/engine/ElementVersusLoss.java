// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.engine.handle.SignalSerializer;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;

/** A body emits an element as its lock is lost. */
@JCStressTest
@Outcome(
    id = "element, error",
    expect = ACCEPTABLE,
    desc = "The subscriber got the element before the loss.")
@Outcome(id = "error", expect = ACCEPTABLE, desc = "The element came too late, and was discarded.")
@Outcome(
    id = ".*error, .*|element|",
    expect = FORBIDDEN,
    desc = "Something came after the end, or the end did not come.")
@State
public class ElementVersusLoss {

  private final RecordingInOrder subscriber = new RecordingInOrder();
  private final SignalSerializer<Integer> signals =
      new SignalSerializer<>(
          subscriber,
          e -> {
            throw new IllegalStateException("the subscriber throws nothing", e);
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
    result.r1 = subscriber.signals;
  }

  /** Not synchronized, as signals must come one after the other. */
  private static final class RecordingInOrder implements CoreSubscriber<Integer> {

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
}
