// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import jakarta.annotation.PostConstruct;
import jakarta.annotation.PreDestroy;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** The container calls these methods without the proxy, so they must not run as if locked. */
class ContainerCallbacksTest {

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
          .withPropertyValues("monolock.store=memory");

  static class Initialized {
    @PostConstruct
    @Locked(key = "a")
    void migrate() {
      throw new AssertionError("ran without its lock");
    }
  }

  static class Inherited extends Initialized {}

  static class Destroyed {
    @PreDestroy
    @Locked(key = "a")
    public void flush() {}
  }

  static class Initializing implements InitializingBean {
    @Override
    @Locked(key = "a")
    public void afterPropertiesSet() {}
  }

  static class Disposable implements DisposableBean {
    @Override
    @Locked(key = "a")
    public void destroy() {}
  }

  static class Closeable implements AutoCloseable {
    @Override
    @Locked(key = "a")
    public void close() {}
  }

  static class Service {
    @Locked(key = "a")
    public void shutdown() {}
  }

  static class NamedInitMethod {
    @Bean(initMethod = "shutdown", destroyMethod = "")
    Service service() {
      return new Service();
    }
  }

  static class InferredDestroyMethod {
    @Bean
    Service service() {
      return new Service();
    }
  }

  static class NoDestroyMethod {
    @Bean(destroyMethod = "")
    Service service() {
      return new Service();
    }
  }

  static class Reactive {
    @PostConstruct
    @Locked(key = "a")
    Mono<Void> load() {
      return Mono.empty();
    }
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        Initialized.class,
        Inherited.class,
        Reactive.class,
        Destroyed.class,
        Initializing.class,
        Disposable.class,
        Closeable.class,
        NamedInitMethod.class,
        InferredDestroyMethod.class
      })
  void callbackFailsAtStartupBeforeItRuns(Class<?> type) {
    runner
        .withUserConfiguration(type)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageStartingWith("@Locked on ")
                    .hasMessageContaining("without the proxy"));
  }

  @Test
  void nonCallbackMethodIsAccepted() {
    runner
        .withUserConfiguration(NoDestroyMethod.class, Service.class)
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void lazyBeanIsRefusedBeforeItIsCreated() {
    assertThat(
            Startups.refusals(
                runner.withBean(
                    Initialized.class, Initialized::new, bean -> bean.setLazyInit(true))))
        .contains("migrate()", "without the proxy");
  }

  static class Migrations {
    @Locked(key = "a")
    boolean migrate() {
      return BlockingLock.current().isPresent();
    }
  }

  static class Delegating {
    @Autowired Migrations migrations;
    boolean wasLocked;

    @PostConstruct
    void initialize() {
      wasLocked = migrations.migrate();
    }
  }

  @Test
  void callbackMayCallAnotherBean() {
    runner
        .withUserConfiguration(Migrations.class, Delegating.class)
        .run(context -> assertThat(context.getBean(Delegating.class).wasLocked).isTrue());
  }
}
