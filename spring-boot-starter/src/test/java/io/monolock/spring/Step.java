// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.awaitility.core.ConditionFactory;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A step of the application's work that runs until the test ends it. */
public final class Step {

  private final Sinks.One<String> result = Sinks.one();
  private volatile boolean cancelled;

  public Mono<String> run() {
    return result.asMono().doOnCancel(() -> cancelled = true);
  }

  public void complete() {
    result.tryEmitValue("done");
  }

  public void fail(Throwable error) {
    result.tryEmitError(error);
  }

  public boolean isRunning() {
    return result.currentSubscriberCount() > 0;
  }

  public void awaitStart() {
    eventually().until(this::isRunning);
  }

  public void awaitCancellation() {
    eventually().until(() -> cancelled);
  }

  /** Gives a cancellation or release time to show itself. A slow machine cannot fail this check. */
  public void assertContinuesWhile(Callable<Boolean> condition) {
    eventually().during(Duration.ofMillis(200)).until(() -> isRunning() && condition.call());
  }

  public static ConditionFactory eventually() {
    return await()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .atMost(Duration.ofSeconds(30));
  }
}
