// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static java.util.Objects.requireNonNull;

import io.monolock.LockException;
import io.monolock.blocking.BlockingLock;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.core.NativeDetector;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Fails a Spring Batch job that the interrupt for a lost lock has stopped. Batch takes an interrupt
 * for a request to stop, and {@link BatchInterrupts} can withhold it only if it sees the job's
 * transactions. Uses reflection, because the types of Batch 5 and 6 are in different packages.
 */
final class BatchJobs {

  private static final String JOB = "org.springframework.batch.core.job.AbstractJob";

  private static final @Nullable Class<?> JOB_TYPE =
      ClassUtils.isPresent(JOB, null) && !NativeDetector.inNativeImage()
          ? ClassUtils.resolveClassName(JOB, null)
          : null;

  private BatchJobs() {}

  /** The listener that is registered last runs first, so the others see the failure. */
  static void listenIfJob(Object bean) {
    if (JOB_TYPE != null && JOB_TYPE.isInstance(bean)) {
      Method register = method(JOB_TYPE, "registerJobExecutionListener");
      Class<?>[] listener = register.getParameterTypes();
      ReflectionUtils.invokeMethod(
          register,
          bean,
          Proxy.newProxyInstance(JOB_TYPE.getClassLoader(), listener, BatchJobs::onCall));
    }
  }

  @SuppressWarnings("ReferenceEquality") // a proxy equals only itself
  private static @Nullable Object onCall(Object listener, Method method, Object[] arguments) {
    return switch (method.getName()) {
      case "afterJob" -> {
        failIfLost(arguments[0]);
        yield null;
      }
      case "equals" -> listener == arguments[0];
      case "hashCode" -> System.identityHashCode(listener);
      case "toString" -> BatchJobs.class.getName();
      default -> null;
    };
  }

  private static void failIfLost(Object execution) {
    try {
      BlockingLock.ensureNoneLost();
    } catch (LockException loss) {
      BeanWrapper job = new BeanWrapperImpl(execution);
      if (String.valueOf(job.getPropertyValue("status")).equals("STOPPED")) {
        job.setPropertyValue("status", "FAILED");
        job.setPropertyValue("exitStatus", "FAILED");
        ReflectionUtils.invokeMethod(
            method(execution.getClass(), "addFailureException"), execution, loss);
      }
    }
  }

  private static Method method(Class<?> type, String name) {
    return requireNonNull(ReflectionUtils.findMethod(type, name, (Class<?>[]) null));
  }
}
