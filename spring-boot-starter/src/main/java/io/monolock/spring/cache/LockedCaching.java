// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static java.util.Objects.requireNonNull;

import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils.MethodFilter;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * Finds out whether locked code can reach a cache. It can if a locked method caches, if a bean that
 * takes locks depends on one that caches, even indirectly, or if a caching method's result has been
 * subscribed to under a lock.
 */
final class LockedCaching
    implements SmartInstantiationAwareBeanPostProcessor, BeanFactoryAware, AopInfrastructureBean {

  static final String BEAN_NAME = "monolockLockedCaching";

  private final Set<String> caching = ConcurrentHashMap.newKeySet();
  private final Set<String> locking = ConcurrentHashMap.newKeySet();
  private final Set<String> lockers = ConcurrentHashMap.newKeySet();
  private final Map<Class<?>, Set<Method>> lockedMethods = new ConcurrentHashMap<>();
  private volatile boolean isFound;
  private volatile boolean hasRedisCache;
  private volatile int searchedSize;
  private @Nullable ConfigurableListableBeanFactory beans;
  private @Nullable BeanGraph graph;

  @Override
  public void setBeanFactory(BeanFactory factory) {
    beans = (ConfigurableListableBeanFactory) factory;
    graph = new BeanGraph(beans);
  }

  void onRedisCache() {
    hasRedisCache = true;
  }

  boolean waitsForWrites() {
    if (hasRedisCache && !isFound) {
      searchNewBeans(requireNonNull(graph));
    }
    return isFound && hasRedisCache;
  }

  private void searchNewBeans(BeanGraph known) {
    // A bean without a definition of its own is only in the sets.
    int size = known.size() + locking.size() + caching.size();
    if (size != searchedSize) {
      if (!Collections.disjoint(known.dependenciesOf(locking, lockers), caching)) {
        isFound = true;
      }
      searchedSize = size;
    }
  }

  /** Makes an asynchronous result end on a thread that may wait for a write. */
  @Nullable Object offEventLoop(@Nullable Object result) {
    return waitsForWrites() ? EventLoops.leave(result) : result;
  }

  @Override
  public Object getEarlyBeanReference(Object bean, String name) {
    classify(bean, name);
    return bean;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    requireNonNull(graph).add(name, classify(bean, name));
    return bean;
  }

  /** Notes whether a bean locks or caches, and returns its class. */
  private Class<?> classify(Object bean, String name) {
    Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    if (bean instanceof ReactiveLocker
        || bean instanceof BlockingLocker
        || type.getName().startsWith("io.monolock.coroutines.")) {
      lockers.add(name);
    } else if (bean instanceof CacheManager || bean instanceof Cache) {
      caching.add(name);
    } else if (Stream.of(requireNonNull(beans).getDependenciesForBean(name))
            .anyMatch(lockers::contains)
        || (bean instanceof Advised && !lockedMethodsOf(type).isEmpty())) {
      locking.add(name);
    }
    for (Object each = bean;
        each instanceof Advised proxy;
        each = AopProxyUtils.getSingletonTarget(each)) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (advisor instanceof PointcutAdvisor cache
            && cache.getAdvice() instanceof CacheInterceptor) {
          caching.add(name);
          onCachingProxy(proxy, cache, type);
        }
      }
    }
    return type;
  }

  private void onCachingProxy(Advised proxy, PointcutAdvisor cache, Class<?> type) {
    if (lockedMethodsOf(type).stream()
        .anyMatch(method -> cache.getPointcut().getMethodMatcher().matches(method, type))) {
      isFound = true;
    }
    if (!proxy.isFrozen()
        && Stream.of(proxy.getAdvisors())
            .noneMatch(each -> each.getAdvice() instanceof OffEventLoop)) {
      proxy.addAdvisor(
          proxy.indexOf(cache) + 1,
          new DefaultPointcutAdvisor(cache.getPointcut(), new OffEventLoop(this)));
    }
  }

  private Set<Method> lockedMethodsOf(Class<?> type) {
    MethodFilter locked = method -> AnnotatedElementUtils.hasAnnotation(method, Locked.class);
    try {
      return lockedMethods.computeIfAbsent(
          type, any -> MethodIntrospector.selectMethods(type, locked));
    } catch (IllegalStateException | LinkageError e) {
      return Set.of(); // The class refers to missing classes, so Spring cannot advise it either.
    }
  }

  /** Runs just inside the cache advice, which writes on the thread that delivers the result. */
  private record OffEventLoop(LockedCaching caching) implements MethodInterceptor {

    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
      Object result = call.proceed();
      Class<?> declared = call.getMethod().getReturnType();
      if (!caching.hasRedisCache) {
        return result;
      }
      if (result instanceof Mono<?> mono && declared.isAssignableFrom(Mono.class)) {
        return Mono.deferContextual(subscriber -> (Mono<?>) forSubscriber(mono, subscriber));
      }
      if (result instanceof Flux<?> flux && declared.isAssignableFrom(Flux.class)) {
        return Flux.deferContextual(subscriber -> (Flux<?>) forSubscriber(flux, subscriber));
      }
      // A subclass of Mono or Flux cannot be wrapped.
      return result instanceof Publisher ? result : caching.offEventLoop(result);
    }

    private Object forSubscriber(Object result, ContextView subscriber) {
      if (EnclosingLocks.of(subscriber) != null) {
        caching.isFound = true;
      }
      return requireNonNull(caching.offEventLoop(result));
    }
  }
}
