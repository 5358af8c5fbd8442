// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** When beans are checked, and how their refusals are shown. */
@ExtendWith(OutputCaptureExtension.class)
class StartupChecksTest {

  private final ApplicationContextRunner runner = Startups.runner();

  static class CallsItself implements Runnable {
    @Override
    public void run() {
      work();
    }

    @Locked(key = "k")
    void work() {}
  }

  static class Subscribes {
    @Scheduled(cron = "-")
    @Locked(key = "k")
    Disposable nightly() {
      return Mono.empty().subscribe();
    }
  }

  @ImportAutoConfiguration({MonolockAutoConfiguration.class, LockedAutoConfiguration.class})
  static class Application {}

  @Test
  void analyzerShowsAllCausesAndFixes(CapturedOutput output) {
    var application =
        new SpringApplicationBuilder(Application.class, CallsItself.class, Subscribes.class)
            .web(WebApplicationType.NONE)
            .properties("monolock.store=memory", "spring.main.lazy-initialization=true");

    assertThatThrownBy(application::run).isInstanceOf(StartupRefusedException.class);

    assertThat(output.getAll())
        .containsSubsequence(
            "APPLICATION FAILED TO START",
            "1. @Locked on",
            "work()",
            "2. @Locked on",
            "nightly()",
            "Action:",
            "1. Move the locked method",
            "2. Remove subscribe()");
  }

  /** Listener containers start as a lifecycle, and scheduled jobs on the event. */
  record Starts(AtomicInteger count)
      implements SmartLifecycle, ApplicationListener<ContextRefreshedEvent> {
    @Override
    public void start() {
      count.incrementAndGet();
    }

    @Override
    public void stop() {}

    @Override
    public boolean isRunning() {
      return false;
    }

    @Override
    public void onApplicationEvent(ContextRefreshedEvent event) {
      count.incrementAndGet();
    }
  }

  @Test
  void faultsOfAllKindsAreReportedBeforeAnythingStarts() {
    AtomicInteger starts = new AtomicInteger();

    String refusals =
        Startups.refusals(
            runner
                .withBean(Starts.class, starts)
                .withUserConfiguration(
                    CallsItself.class, Subscribes.class, ProxyBypassTest.AspectJob.class));

    assertThat(Startups.methodsIn(refusals)).containsExactlyInAnyOrder("work", "nightly", "send");
    assertThat(starts).hasValue(0);
  }

  @Lazy
  static class LazyBean extends CallsItself {}

  @Scope("prototype")
  static class Prototype extends CallsItself {}

  @Scope(scopeName = "tenant", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class Scoped extends CallsItself {}

  static class LazyFactoryMethod {
    @Bean
    @Lazy
    CallsItself bean() {
      throw new AssertionError("must stay lazy");
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {LazyBean.class, Prototype.class, Scoped.class, LazyFactoryMethod.class})
  void beanThatIsCreatedLaterIsRefusedByItsType(Class<?> type) {
    assertThat(Startups.methodsIn(Startups.refusals(runner.withUserConfiguration(type))))
        .containsExactly("work");
  }

  static class HiddenType {
    @Bean
    @Scope("prototype")
    Runnable hidden() {
      return new CallsItself();
    }
  }

  @Test
  void beanOfUnknownTypeIsRefusedAtEachCreation() {
    runner
        .withUserConfiguration(HiddenType.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              for (int attempt = 0; attempt < 2; attempt++) {
                assertThatThrownBy(() -> context.getBean("hidden"))
                    .hasRootCauseInstanceOf(StartupRefusedException.class);
              }
            });
  }

  @Lazy
  static class NeedsProperty {
    @Locked(key = "${unset}")
    void work() {}
  }

  @Lazy
  static class NeedsBean {
    @Locked(key = "#{@missing.key}")
    void work() {}
  }

  @Test
  void unusedLazyBeanNeedsNoPropertiesOrBeans() {
    assertThat(
            Startups.refusals(runner.withUserConfiguration(NeedsProperty.class, NeedsBean.class)))
        .isEmpty();
  }

  @Lazy
  static class Invalid {
    @Locked(key = "k", ttl = "soon")
    void work() {}
  }

  @Test
  void invalidAttributeOfLazyBeanFailsAtStartup() {
    runner
        .withUserConfiguration(Invalid.class)
        .run(context -> assertThat(context).getFailure().hasMessageContaining("ttl must be"));
  }
}
