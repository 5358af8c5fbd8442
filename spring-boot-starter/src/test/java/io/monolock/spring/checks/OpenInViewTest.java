// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import jakarta.persistence.EntityManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Mockito;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.jpa.autoconfigure.JpaBaseConfiguration;
import org.springframework.boot.jpa.autoconfigure.JpaProperties;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.context.event.EventListener;
import org.springframework.orm.jpa.support.OpenEntityManagerInViewInterceptor;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;

class OpenInViewTest {

  private final WebApplicationContextRunner withoutJpa =
      new WebApplicationContextRunner()
          .withPropertyValues("monolock.store=memory")
          .withConfiguration(
              AutoConfigurations.of(
                  AopAutoConfiguration.class,
                  LockedAutoConfiguration.class,
                  MonolockAutoConfiguration.class));

  private final WebApplicationContextRunner runner =
      withoutJpa
          .withBean(JpaProperties.class)
          .withBean(EntityManagerFactory.class, () -> Mockito.mock(EntityManagerFactory.class))
          .withConfiguration(
              AutoConfigurations.of(
                  ClassUtils.resolveClassName(
                      JpaBaseConfiguration.class.getName() + "$JpaWebConfiguration", null)));

  static class Bank {
    @Locked(key = "account")
    void deposit() {}

    @Locked(key = "account")
    void withdraw() {}
  }

  @Test
  void defaultIsRefusedOnceWithBothChoices() {
    runner
        .withBean(Bank.class)
        .run(
            context ->
                assertThat(context.getStartupFailure().getMessage())
                    .hasLineCount(1)
                    .contains("Set spring.jpa.open-in-view=false", "EntityManager.refresh"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "spring.jpa.open-in-view=false",
        "spring.jpa.open-in-view=true",
        "spring.jpa.openInView=true"
      })
  void explicitChoiceStarts(String property) {
    runner
        .withBean(Bank.class)
        .withPropertyValues(property)
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void ownInterceptorIsAChoice() {
    runner
        .withBean(Bank.class)
        .withBean(OpenEntityManagerInViewInterceptor.class)
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void applicationWithoutInterceptorStarts() {
    withoutJpa.withBean(Bank.class).run(context -> assertThat(context).hasNotFailed());
  }

  static class OutsideRequests implements ApplicationRunner {
    @Override
    @Locked(key = "k")
    public void run(ApplicationArguments arguments) {}

    @Scheduled(cron = "-")
    @Scheduled(cron = "-")
    @Locked(key = "k")
    void job() {}

    @EventListener
    @Locked(key = "k")
    void listener(String event) {}

    @Async
    @Locked(key = "k")
    void background() {}

    @Locked(key = "k")
    Mono<Void> reactive() {
      return Mono.empty();
    }
  }

  @Test
  void jobsListenersAndAsynchronousMethodsStart() {
    runner
        .withBean(OutsideRequests.class)
        .run(
            context -> assertThat(context).hasSingleBean(OpenEntityManagerInViewInterceptor.class));
  }
}
