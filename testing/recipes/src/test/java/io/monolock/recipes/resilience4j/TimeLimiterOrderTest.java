// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.resilience4j;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.resilience4j.timelimiter.annotation.TimeLimiter;
import io.monolock.spring.Locked;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Lazy;
import reactor.core.publisher.Mono;

/** The starter refuses a time limiter whose aspect runs inside the lock. */
class TimeLimiterOrderTest {

  @EnableAutoConfiguration
  static class App {}

  static class OnMethod {
    @TimeLimiter(name = "pay")
    @Locked(key = "k")
    public Mono<String> pay() {
      return Mono.just("paid");
    }

    @TimeLimiter(name = "pay")
    public Mono<String> unlocked() {
      return Mono.empty();
    }

    @Locked(key = "k")
    public Mono<String> unlimited() {
      return Mono.empty();
    }
  }

  @Lazy
  @TimeLimiter(name = "pay")
  static class OnClass {
    @Locked(key = "k")
    public CompletableFuture<String> refund() {
      return CompletableFuture.completedFuture("refunded");
    }
  }

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withPropertyValues("monolock.store=memory")
          .withUserConfiguration(App.class, OnMethod.class, OnClass.class);

  @Test
  void defaultOrderIsRefusedAndSuggestedOrdersStart() {
    List<String> advice = new ArrayList<>();
    runner.run(
        context -> {
          String refusals = context.getStartupFailure().getMessage();
          assertThat(refusals).hasLineCount(2).contains("pay()", "refund()");
          Pattern.compile("resilience4j\\S+=\\d+")
              .matcher(refusals)
              .results()
              .forEach(property -> advice.add(property.group()));
        });

    runner
        .withPropertyValues(advice.toArray(String[]::new))
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void aspectThatIsNotAppliedIsAccepted() {
    runner
        .withPropertyValues("spring.aop.auto=false")
        .run(context -> assertThat(context).hasNotFailed());
  }
}
