// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import java.lang.reflect.Array;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcherPointcut;
import org.springframework.core.KotlinDetector;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Spans a job's call, inside {@code @Async} and outside any retries. */
record JobAdvice(ScheduledJob job) implements MethodInterceptor {

  private static final String ATTRIBUTE = JobCall.class.getName();

  /** Adds the advice to the outermost proxy, or to the one with the asynchronous advice. */
  static void addTo(List<Advised> proxies, ScheduledJob job) {
    Advised proxy =
        proxies.stream().filter(each -> afterAsync(each) > 0).findFirst().orElse(proxies.get(0));
    var pointcut = new OfMethod(job.method);
    proxy.addAdvisor(afterAsync(proxy), new DefaultPointcutAdvisor(pointcut, new JobAdvice(job)));
    if (!isReactive(job.method)) {
      proxy.addAdvisor(0, new DefaultPointcutAdvisor(pointcut, new BeforeAsync(job)));
    }
  }

  private static int afterAsync(Advised proxy) {
    Advisor[] advisors = proxy.getAdvisors();
    int index = advisors.length;
    while (index > 0 && !(advisors[index - 1] instanceof AsyncAnnotationAdvisor)) {
      index--;
    }
    return index;
  }

  private static boolean isReactive(Method method) {
    return method.getReturnType() == Mono.class
        || method.getReturnType() == Flux.class
        || KotlinDetector.isSuspendingFunction(method);
  }

  @Override
  public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
    if (isReactive(job.method)) {
      Object result = invocation.proceed();
      if (result instanceof Mono<?> mono) {
        return perSubscription(mono.flux()).singleOrEmpty();
      }
      return result instanceof Flux<?> flux ? perSubscription(flux) : result;
    }
    JobCall call = (JobCall) ((ProxyMethodInvocation) invocation).getUserAttribute(ATTRIBUTE);
    Throwable failure = null;
    try {
      Object result = JobCall.proceed(call, invocation);
      Class<?> type = job.method.getReturnType();
      // The scheduler ignores the result, but the proxy refuses null for a skipped primitive one.
      return call != null && result == null && type.isPrimitive() && type != void.class
          ? Array.get(Array.newInstance(type, 1), 0)
          : result;
    } catch (Throwable error) {
      failure = error;
      throw error;
    } finally {
      if (call != null) {
        JobSteps.finish(call.close(failure));
      }
    }
  }

  /**
   * Spring subscribes on the scheduler's thread. A call by hand must not inherit the job's call.
   */
  private <T> Flux<T> perSubscription(Flux<T> result) {
    return Flux.defer(
        () -> {
          JobCall call = JobCall.take(job);
          return call == null
              ? result.contextWrite(context -> context.delete(JobCall.class))
              : Flux.usingWhen(
                  Mono.just(call),
                  any -> result.contextWrite(context -> context.put(JobCall.class, call)),
                  any -> call.close(null),
                  JobCall::close,
                  any -> call.close(null));
        });
  }

  /** Moves the trigger into the invocation, which {@code @Async} continues on another thread. */
  private record BeforeAsync(ScheduledJob job) implements MethodInterceptor {

    @Override
    public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
      ((ProxyMethodInvocation) invocation).setUserAttribute(ATTRIBUTE, JobCall.take(job));
      return invocation.proceed();
    }
  }

  private static final class OfMethod extends StaticMethodMatcherPointcut {

    private final Method job;

    OfMethod(Method job) {
      this.job = job;
    }

    @Override
    public boolean matches(Method method, Class<?> targetClass) {
      return method.getName().equals(job.getName())
          && Arrays.equals(method.getParameterTypes(), job.getParameterTypes());
    }
  }
}
