// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import java.lang.reflect.Method;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/** Recognizes beans that a test has replaced. The test libraries are optional. */
final class TestDoubles {

  private static final String OVERRIDES =
      "org.springframework.test.context.bean.override.internalBeanOverrideRegistry";

  private TestDoubles() {}

  /**
   * Returns whether a singleton that no post-processor has seen may be a {@code @TestBean} or
   * another bean override. Spring registers those ready-made, beside their bean definition.
   */
  static boolean mayBeOverride(ConfigurableListableBeanFactory beans, String name) {
    return beans.containsLocalBean(OVERRIDES) && beans.containsBeanDefinition(name);
  }

  /** Recognizes mocks and spies. Asking starts the library's agent, so ask only before refusing. */
  static boolean isMock(Object bean) {
    Object target = AopProxyUtils.getSingletonTarget(bean);
    return isMockito(bean) || isMockk(bean) || (target != null && isMock(target));
  }

  private static boolean isMockito(Object bean) {
    try {
      Method details =
          ClassUtils.forName("org.mockito.Mockito", null).getMethod("mockingDetails", Object.class);
      return Boolean.TRUE.equals(
          details.getReturnType().getMethod("isMock").invoke(details.invoke(null, bean)));
    } catch (ReflectiveOperationException | LinkageError withoutMockito) {
      return false;
    }
  }

  private static boolean isMockk(Object bean) {
    try {
      Class<?> flag = boolean.class; // for regular, spy, object, static and constructor mocks
      return Boolean.TRUE.equals(
          ClassUtils.forName("io.mockk.MockKKt", null)
              .getMethod("isMockKMock", Object.class, flag, flag, flag, flag, flag)
              .invoke(null, bean, true, true, true, false, false));
    } catch (ReflectiveOperationException | LinkageError withoutMockk) {
      return false;
    }
  }
}
