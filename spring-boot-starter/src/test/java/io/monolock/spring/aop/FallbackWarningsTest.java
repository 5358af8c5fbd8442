// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.spring.Locked;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.Advisor;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** Startup warnings about advice that a fallback does not get. */
@ExtendWith(OutputCaptureExtension.class)
@SuppressWarnings("unused") // Fallbacks are called by reflection.
class FallbackWarningsTest {

  private static final String GUARDED = "execution(* *..Payments.guarded*(..))";

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport().withPropertyValues("monolock.store=memory");

  static class Payments {
    @Locked(key = "k", fallback = "down")
    void guardedPay() {}

    @Locked(key = "k", fallback = "busy")
    void guardedQueue() {}

    @Locked(key = "k", fallback = "down")
    void read() {}

    @Locked(key = "k", fallback = "down")
    @Transactional
    void save() {}

    private void down(LockStoreException e) {}

    private void busy(LockNotAcquiredException e) {}
  }

  @Aspect
  static class Permissions {
    @Before(GUARDED)
    void checkRole() {}

    @Before(GUARDED)
    void checkTenant() {}
  }

  @Aspect
  @Order(0)
  static class Outer {
    @Before(GUARDED)
    void check() {}
  }

  @Aspect
  @Order(Ordered.LOWEST_PRECEDENCE)
  static class Inner {
    @Before(GUARDED)
    void audit() {}
  }

  @EnableTransactionManagement
  static class Transactions {}

  private static List<String> warnings(CapturedOutput output, String logger) {
    return output.getAll().lines().filter(line -> line.contains(logger)).toList();
  }

  @Test
  void onlyUnorderedAspectOfMethodWithOutageFallbackIsReported(CapturedOutput output) {
    runner
        .withUserConfiguration(
            Transactions.class, Payments.class, Permissions.class, Outer.class, Inner.class)
        .run(context -> context.getBean(Payments.class).guardedPay());

    assertThat(warnings(output, "fallback-aspect"))
        .singleElement()
        .asString()
        .contains("guardedPay()", "Permissions", "@Order(0)");
  }

  @Test
  void aspectIsReportedAtStartupOrAtFirstCallOfLazyBean(CapturedOutput output) {
    ApplicationContextRunner withAspect = runner.withUserConfiguration(Permissions.class);

    withAspect.withBean(Payments.class).run(context -> assertThat(context).hasNotFailed());
    assertThat(warnings(output, "fallback-aspect")).hasSize(1);

    withAspect
        .withBean(Payments.class, Payments::new, bean -> bean.setLazyInit(true))
        .run(context -> context.getBean(Payments.class).guardedPay());
    assertThat(warnings(output, "fallback-aspect")).hasSize(2);
  }

  @Aspect
  static class OfSecondBean {
    @Before(GUARDED + " && bean(second)")
    void check() {}
  }

  @Test
  void aspectOfAnyBeanOfTheClassIsReportedOnce(CapturedOutput output) {
    runner
        .withUserConfiguration(OfSecondBean.class, Permissions.class)
        .withBean("first", Payments.class)
        .withBean("second", Payments.class)
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(warnings(output, "fallback-aspect"))
        .satisfiesExactly(
            line -> assertThat(line).contains("Permissions"),
            line -> assertThat(line).contains("OfSecondBean"));
  }

  @Order(0) // Spring ignores this.
  static class Check implements MethodInterceptor {
    @Override
    public Object invoke(MethodInvocation call) throws Throwable {
      return call.proceed();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, Ordered.LOWEST_PRECEDENCE - 1, Ordered.LOWEST_PRECEDENCE})
  void interceptorIsReportedUnlessItsAdvisorHasAnOrder(int order, CapturedOutput output) {
    NameMatchMethodPointcutAdvisor advisor = new NameMatchMethodPointcutAdvisor(new Check());
    advisor.setMappedName("guardedPay");
    advisor.setOrder(order);

    runner
        .withBean(Advisor.class, () -> advisor)
        .withBean(Payments.class)
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(warnings(output, "fallback-aspect"))
        .hasSize(order == Ordered.LOWEST_PRECEDENCE ? 1 : 0)
        .allSatisfy(line -> assertThat(line).contains("Check", "setOrder(0)"));
  }

  static class OnMethod {
    @Locked(key = "k", fallback = "annotated")
    void transfer() {}

    @Transactional
    public void annotated(LockNotAcquiredException e) {}
  }

  @Transactional
  static class OnClass {
    @Locked(key = "k", fallback = "covered")
    public void first() {}

    @Locked(key = "k", fallback = "hidden")
    public void second() {}

    @Locked(key = "k", fallback = "exempt")
    public void third() {}

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    public void exempt(LockStoreException e) {}

    public void covered(LockStoreException e) {}

    public void covered(LockNotAcquiredException e) {}

    private void hidden(LockStoreException e) {}
  }

  @Test
  void transactionalFallbackIsReported(CapturedOutput output) {
    runner
        .withUserConfiguration(OnMethod.class, OnClass.class, Payments.class)
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(warnings(output, "fallback-transaction"))
        .satisfiesExactlyInAnyOrder(
            line -> assertThat(line).contains("annotated(LockNotAcquiredException)"),
            line -> assertThat(line).contains("covered(LockStoreException)"));
  }
}
