// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import reactor.core.publisher.Mono;

@ExtendWith(OutputCaptureExtension.class)
@Tag("thorough")
class MissingLockerAnalyzerTest {

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class Injected {
    @Bean
    String orders(ReactiveLocker locker) {
      return locker.toString();
    }
  }

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class Annotated {
    @Locked(key = "nightly-report")
    Mono<String> report() {
      return Mono.empty();
    }
  }

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class WrongName {
    @Bean
    LockStore store() {
      return InMemoryLockStore.create();
    }

    @Bean
    String orders(@Qualifier("reports") ReactiveLocker locker) {
      return locker.toString();
    }
  }

  private static void assertStartupFails(Class<?> application) {
    assertThatThrownBy(
        () ->
            new SpringApplicationBuilder(application)
                .properties(
                    "spring.main.web-application-type=none",
                    "spring.autoconfigure.exclude="
                        + "org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration")
                .run());
  }

  @Test
  void missingRedisIsExplainedForInjectedLocker(CapturedOutput output) {
    assertStartupFails(Injected.class);

    assertThat(output)
        .contains("method orders in", "needs a ReactiveLocker, but there is none: no Redis")
        .contains("Set monolock.redis.url, or add Spring Data Redis");
  }

  @Test
  void missingRedisIsExplainedForLockedMethod(CapturedOutput output) {
    assertStartupFails(Annotated.class);

    assertThat(output)
        .contains("Annotated.report() needs a ReactiveLocker bean, but there is none: no Redis")
        .contains("Set monolock.redis.url, or add Spring Data Redis");
  }

  @Test
  void wrongQualifierIsLeftToSpringBootAnalyzer(CapturedOutput output) {
    assertStartupFails(WrongName.class);

    assertThat(output)
        .contains("@org.springframework.beans.factory.annotation.Qualifier(\"reports\")")
        .doesNotContain("no Redis");
  }
}
