// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.lang.annotation.RetentionPolicy.RUNTIME;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import java.lang.annotation.Retention;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.aspectj.lang.JoinPoint;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.aspectj.lang.annotation.Pointcut;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.aop.Advisor;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.authorization.method.AuthorizationManagerBeforeMethodInterceptor;
import org.springframework.security.core.context.SecurityContextHolder;
import reactor.core.publisher.Mono;

/** A fallback gets the guards that its own annotations select, after those of its method. */
class FallbackAnnotationsTest {

  @Retention(RUNTIME)
  @interface Audited {
    String[] value();
  }

  @Audited("draft") // A pointcut for methods does not see this one.
  static class Reports {
    @Locked(key = "k", waitAtMost = "0s", fallback = "archived")
    public String open(String owner) {
      return "current";
    }

    @PreAuthorize("isAuthenticated()")
    @Locked(key = "k", waitAtMost = "0s", fallback = "archived")
    public String secured(String owner) {
      return "current";
    }

    @PreAuthorize("#owner == authentication.name")
    String archived(String owner, LockNotAcquiredException busy) {
      return "archived";
    }

    @Audited("draft")
    @Locked(key = "k", waitAtMost = "0s", fallback = "draft")
    public Mono<String> same() {
      return Mono.empty();
    }

    @Audited("final")
    @Locked(key = "k", waitAtMost = "0s", fallback = "draft")
    public Mono<String> different() {
      return Mono.empty();
    }

    @Locked(key = "k", waitAtMost = "0s", fallback = "draft")
    public Mono<String> unannotated() {
      return Mono.empty();
    }

    @Audited("draft")
    Mono<String> draft(LockNotAcquiredException busy) {
      return Mono.just("draft");
    }
  }

  @Aspect
  static class Audit {
    final List<String> trace = new ArrayList<>();
    int audits;

    @Before("@annotation(audited)")
    void audit(Audited audited) {
      trace.add("audit " + audited.value()[0]);
    }

    @Pointcut("@annotation(io.monolock.spring.aop.FallbackAnnotationsTest.Audited)")
    void named() {}

    @Before("named()")
    void count() {
      audits++;
    }

    @Before("within(*..FallbackAnnotationsTest.Reports) && !@annotation(io.monolock.spring.Locked)")
    void denyByDefault() {
      throw new SecurityException();
    }

    @Before("execution(* *..FallbackAnnotationsTest.Reports.*(..))")
    void any(JoinPoint call) {
      trace.add("call " + call.getSignature().getName());
    }
  }

  private final Audit audit = new Audit();

  @AfterEach
  void logOut() {
    SecurityContextHolder.clearContext();
  }

  private void whileBusy(Consumer<Reports> test) {
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                AopAutoConfiguration.class,
                MonolockAutoConfiguration.class,
                LockedAutoConfiguration.class))
        .withPropertyValues("monolock.store=memory")
        .withBean(
            Advisor.class,
            AuthorizationManagerBeforeMethodInterceptor::preAuthorize,
            bean -> bean.setRole(BeanDefinition.ROLE_INFRASTRUCTURE))
        .withBean(Audit.class, () -> audit)
        .withBean(Reports.class)
        .run(
            context -> {
              Lock unused =
                  context.getBean(ReactiveLocker.class).acquire("k", Duration.ofHours(1)).block();
              test.accept(context.getBean(Reports.class));
            });
  }

  @Test
  void securityAnnotationSeesTheArgumentsOfTheFallback() {
    SecurityContextHolder.getContext()
        .setAuthentication(new TestingAuthenticationToken("guest", "", "ROLE_USER"));

    whileBusy(
        reports -> {
          assertThat(reports.open("guest")).isEqualTo("archived");
          assertThat(reports.secured("guest")).isEqualTo("archived");
          assertThatThrownBy(() -> reports.open("admin")).isInstanceOf(AccessDeniedException.class);
          assertThatThrownBy(() -> reports.secured("admin"))
              .isInstanceOf(AccessDeniedException.class);
        });
  }

  @Test
  void aspectRunsOnceForEachDistinctAnnotation() {
    whileBusy(
        reports -> {
          assertThat(traceOf(reports.unannotated()))
              .containsExactlyInAnyOrder("call unannotated", "audit draft");
          assertThat(traceOf(reports.same())).containsExactlyInAnyOrder("call same", "audit draft");
          assertThat(traceOf(reports.different()))
              .containsExactlyInAnyOrder("call different", "audit final", "audit draft");
          assertThat(audit.audits).isEqualTo(4);
        });
  }

  private List<String> traceOf(Mono<String> call) {
    assertThat(call.block()).isEqualTo("draft");
    List<String> trace = List.copyOf(audit.trace);
    audit.trace.clear();
    return trace;
  }
}
