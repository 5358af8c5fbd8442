// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static java.util.Objects.requireNonNull;

import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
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

/**
 * Finds out whether locked code can reach a cache, as the beans are created. It can if a locked
 * method caches, or if a bean that takes locks depends on one that caches, even indirectly.
 */
final class LockedCaching
    implements SmartInstantiationAwareBeanPostProcessor, BeanFactoryAware, AopInfrastructureBean {

  static final String BEAN_NAME = "monolockLockedCaching";

  private final Set<String> reachingCache = ConcurrentHashMap.newKeySet();
  private final Set<String> lockers = ConcurrentHashMap.newKeySet();
  private final Map<Class<?>, Set<Method>> lockedMethods = new ConcurrentHashMap<>();
  private volatile boolean isFound;
  private volatile boolean hasRedisCache;
  private @Nullable ConfigurableListableBeanFactory beans;

  @Override
  public void setBeanFactory(BeanFactory factory) {
    beans = (ConfigurableListableBeanFactory) factory;
  }

  void onRedisCache() {
    hasRedisCache = true;
  }

  boolean waitsForWrites() {
    return isFound && hasRedisCache;
  }

  /** Makes an asynchronous result end on a thread that may wait for a write. */
  @Nullable Object offEventLoop(@Nullable Object result) {
    return waitsForWrites() ? EventLoops.leave(result) : result;
  }

  @Override
  public Object getEarlyBeanReference(Object bean, String name) {
    return postProcessAfterInitialization(bean, name);
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    List<String> dependencies = List.of(requireNonNull(beans).getDependenciesForBean(name));
    if (bean instanceof ReactiveLocker
        || bean instanceof BlockingLocker
        || type.getName().startsWith("io.monolock.coroutines.")) {
      lockers.add(name);
    } else if (bean instanceof CacheManager || bean instanceof Cache) {
      reachingCache.add(name);
    } else if (dependencies.stream().anyMatch(reachingCache::contains)) {
      reachingCache.add(name);
      if (dependencies.stream().anyMatch(lockers::contains) || !lockedMethodsOf(type).isEmpty()) {
        isFound = true;
      }
    }
    for (Object each = bean;
        each instanceof Advised proxy;
        each = AopProxyUtils.getSingletonTarget(each)) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (advisor instanceof PointcutAdvisor cache
            && cache.getAdvice() instanceof CacheInterceptor) {
          reachingCache.add(name);
          onCachingProxy(proxy, cache, type);
        }
      }
    }
    return bean;
  }

  private void onCachingProxy(Advised proxy, PointcutAdvisor cache, Class<?> type) {
    if (lockedMethodsOf(type).stream()
        .anyMatch(method -> cache.getPointcut().getMethodMatcher().matches(method, type))) {
      isFound = true;
    }
    if (!proxy.isFrozen()
        && Stream.of(proxy.getAdvisors()).noneMatch(each -> each.getAdvice() instanceof Handover)) {
      proxy.addAdvisor(
          proxy.indexOf(cache) + 1,
          new DefaultPointcutAdvisor(cache.getPointcut(), new Handover(this)));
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
  private record Handover(LockedCaching caching) implements MethodInterceptor {

    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
      return caching.offEventLoop(call.proceed());
    }
  }
}
