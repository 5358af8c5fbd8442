// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.LockStoreException;
import java.time.Duration;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;
import reactor.core.publisher.Mono;

/** A release ends as the timeout of the only subscriber to its outcome is over. */
@JCStressTest
@Outcome(
    id = "outcome",
    expect = ACCEPTABLE,
    desc = "The subscriber gets the outcome, and nothing else.")
@Outcome(
    id = "error",
    expect = ACCEPTABLE,
    desc = "The subscriber gets the timeout error, and nothing else.")
@Outcome(id = "nothing", expect = FORBIDDEN, desc = "The subscriber gets nothing.")
@Outcome(id = "too much", expect = FORBIDDEN, desc = "The subscriber gets more than one outcome.")
@State
public class OutcomeVersusTimeLimit {

  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(2);

  private final StressLocker locker = new StressLocker();
  private final Mono<Boolean> release = locker.pendingRelease();
  private final Runnable response = locker.store.nextHeldBack();
  private final RecordingSubscriber<Boolean> subscriber = new RecordingSubscriber<>();

  public OutcomeVersusTimeLimit() {
    release.subscribe(subscriber);
    locker.timer.jump(COMMAND_TIMEOUT.minusNanos(1));
  }

  @Actor
  public void setOutcome() {
    response.run();
  }

  @Actor
  public void passTime() {
    locker.timer.pass(Duration.ofNanos(1));
  }

  @Arbiter
  public void arbitrate(L_Result result) {
    locker.settle();
    if (subscriber.gotNothing()) {
      result.r1 = "nothing";
    } else if (subscriber.gotOneValue()) {
      result.r1 = "outcome";
    } else {
      result.r1 = subscriber.gotOneError(LockStoreException.class) ? "error" : "too much";
    }
  }
}
