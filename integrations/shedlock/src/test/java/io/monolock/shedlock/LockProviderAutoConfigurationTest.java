// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

class LockProviderAutoConfigurationTest {

  private final ApplicationContextRunner withoutLocker =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(LockProviderAutoConfiguration.class));
  private final ApplicationContextRunner runner =
      withoutLocker.withBean(
          ReactiveLocker.class, () -> ReactiveLocker.create(InMemoryLockStore.create()));

  @Test
  void providerRequiresLockerAndShedLock() {
    runner.run(context -> assertThat(context).hasSingleBean(MonolockLockProvider.class));
    withoutLocker.run(context -> assertThat(context).doesNotHaveBean(MonolockLockProvider.class));
    runner
        .withClassLoader(new FilteredClassLoader(LockProvider.class))
        .run(context -> assertThat(context).doesNotHaveBean(MonolockLockProvider.class));
  }

  @Test
  void customProviderBeanReplacesDefault() {
    runner
        .withBean(LockProvider.class, () -> job -> Optional.empty())
        .run(context -> assertThat(context).doesNotHaveBean(MonolockLockProvider.class));
  }

  @EnableSchedulerLock(defaultLockAtMostFor = "1h")
  static class Jobs {

    @SchedulerLock(name = "report")
    public void report(Runnable work) {
      work.run();
    }
  }

  @Test
  void annotatedJobIsSkippedWhileItsLockIsHeld() {
    runner
        .withUserConfiguration(Jobs.class)
        .run(
            context -> {
              Jobs jobs = context.getBean(Jobs.class);
              ReactiveLocker locker = context.getBean(ReactiveLocker.class);
              List<String> runs = new ArrayList<>();

              Lock otherHolder =
                  locker.acquire("job-lock:default:report", locker.defaults()).block();
              jobs.report(() -> runs.add("while held"));
              otherHolder.release().block();
              jobs.report(() -> runs.add("when free"));

              assertThat(runs).containsExactly("when free");
            });
  }
}
