// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.response.PendingWork;
import io.monolock.spring.aop.response.Responses;
import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.LockedAnnotations;
import java.lang.reflect.Method;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcherPointcut;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;

/**
 * Fails a call whose HTTP response has a body that would do its work after the release. It is
 * advice of its own, because it must run inside the method's transaction to prevent the commit.
 *
 * @param beanClass for messages
 */
record ResponseCheck(Class<?> beanClass) implements MethodInterceptor {

  @Override
  public @Nullable Object invoke(MethodInvocation call) throws Throwable {
    Object result = call.proceed();
    Method method = call.getMethod();
    if (result instanceof Mono<?> mono) {
      return mono.doOnNext(response -> check(method, response));
    }
    if (result instanceof CompletionStage<?> stage) {
      return checked(method, stage);
    }
    check(method, result);
    return result;
  }

  /** Unlike a dependent stage, passes a cancellation back to the method's own future. */
  @SuppressWarnings("FutureReturnValueIgnored") // The returned future has the outcome.
  private CompletableFuture<?> checked(Method method, CompletionStage<?> stage) {
    CompletableFuture<@Nullable Object> checked = new CompletableFuture<>();
    stage.whenComplete(
        (response, error) -> {
          if (error != null) {
            checked.completeExceptionally(error);
            return;
          }
          try {
            check(method, response);
            checked.complete(response);
          } catch (Throwable refusal) {
            checked.completeExceptionally(refusal);
          }
        });
    checked.whenComplete(
        (response, error) -> {
          if (checked.isCancelled() && stage instanceof Future<?> future) {
            future.cancel(true);
          }
        });
    return checked;
  }

  private void check(Method method, @Nullable Object response) {
    Optional<Object> body = Responses.contentOf(response).filter(PendingWork::isIn).findFirst();
    if (body.isPresent()) {
      throw new IllegalStateException(
          LockedAnnotations.nameOf(method, beanClass)
              + ": the response contains a "
              + body.get().getClass().getName()
              + ", whose work would run after the lock is released. Finish the work first, as in"
              + " work.flatMap(ServerResponse.ok()::bodyValue) or work.map(ResponseEntity::ok),"
              + " after collectList() for a Flux. To stream the body, remove @Locked here, and lock a method of"
              + " another bean that returns the Flux.");
    }
  }

  /**
   * Appends the check to locking proxies that need it. An advisor bean could not be ordered after
   * the transaction advice, which has the lowest precedence.
   */
  static final class Placement
      implements SmartInstantiationAwareBeanPostProcessor, AopInfrastructureBean {

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
      return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      for (Object each = bean;
          each instanceof Advised proxy;
          each = AopProxyUtils.getSingletonTarget(each)) {
        for (Advisor advisor : proxy.getAdvisors()) {
          if (advisor instanceof LockedAdvisor lock && !proxy.isFrozen()) {
            addTo(proxy, new MayReturnResponse(lock));
          }
        }
      }
      return bean;
    }

    private static void addTo(Advised proxy, MayReturnResponse pointcut) {
      Class<?> type = ClassUtils.getUserClass(AopUtils.getTargetClass(proxy));
      if (LockedAnnotations.annotationsIn(type).keySet().stream()
              .anyMatch(method -> pointcut.matches(method, type))
          && Stream.of(proxy.getAdvisors()).noneMatch(Placement::isCheck)) {
        proxy.addAdvisor(new DefaultPointcutAdvisor(pointcut, new ResponseCheck(type)));
      }
    }

    private static boolean isCheck(Advisor advisor) {
      return advisor instanceof DefaultPointcutAdvisor added
          && added.getAdvice() instanceof ResponseCheck;
    }
  }

  private static final class MayReturnResponse extends StaticMethodMatcherPointcut {

    private final LockedAdvisor lock;

    MayReturnResponse(LockedAdvisor lock) {
      this.lock = lock;
    }

    @Override
    public boolean matches(Method method, Class<?> targetClass) {
      if (!lock.getPointcut().getMethodMatcher().matches(method, targetClass)) {
        return false;
      }
      ResolvableType result =
          new DeclaredResult(LockedAnnotations.ofClass(method, targetClass))
              .typeIn(ClassUtils.getUserClass(targetClass));
      boolean isWrapped =
          Stream.of(Mono.class, CompletableFuture.class, CompletionStage.class, Future.class)
              .anyMatch(result.toClass()::equals);
      return Responses.mayHideContent(isWrapped ? result.getGeneric(0) : result);
    }
  }
}
