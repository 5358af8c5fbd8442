// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Attributes can contain bean expressions, as those of {@code @Scheduled} can. */
class BeanExpressionsTest {

  public record Region(String id) {}

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
          .withPropertyValues("monolock.store=memory", "job=report")
          .withBean("region", Region.class, () -> new Region("d'or"));

  public static class Jobs {
    public String name() {
      return "jobs";
    }

    @Locked(
        key = "#{@region.id}-${job}",
        ttl = "#{2 * 60}m",
        metadata = "#{@jobs.name()}",
        locker = "#{'monolockLocker'}")
    Lock report() {
      Lock lock = BlockingLock.current().orElseThrow().reactive();
      assertThat(lock.remaining()).isGreaterThan(Duration.ofHours(1));
      return lock;
    }

    @Locked(keys = {"'#{@region.id}:' + #p0", "'order#{' + #p0 + '}'"})
    Lock order(int id) {
      return BlockingLock.current().orElseThrow().reactive();
    }
  }

  @Test
  void expressionsAreEvaluatedAndMayReferToDeclaringBean() {
    runner
        .withBean("jobs", Jobs.class)
        .run(
            context -> {
              Jobs jobs = context.getBean(Jobs.class);

              assertThat(jobs.report().keys()).containsExactly("d'or-report");
              assertThat(jobs.report().metadata()).isEqualTo("jobs");
              assertThat(jobs.order(7).keys()).containsExactly("d'or:7", "order#{7}");
            });
  }

  static class UnknownBean {
    @Locked(key = "#{@country.id}")
    void job() {}
  }

  static class NullValue {
    @Locked(key = "#{systemProperties['unset']}")
    void job() {}
  }

  static class NonStringValue {
    @Locked(key = "#{@region}")
    void job() {}
  }

  static class ParameterReference {
    @Locked(key = "order:#{#p0}")
    void job(int id) {}
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        UnknownBean.class,
        NullValue.class,
        NonStringValue.class,
        ParameterReference.class
      })
  void expressionWithoutUsableValueFailsAtStartup(Class<?> type) {
    runner
        .withBean(type)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasStackTraceContaining("@Locked on " + type.getName() + ".job("));
  }
}
