// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import io.monolock.spring.Locked;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.cache.annotation.AnnotationCacheOperationSource;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.data.redis.cache.RedisCacheManager.RedisCacheManagerBuilder;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils.MethodFilter;

/**
 * Makes the cache wait for its writes if a {@link Locked} method caches. A write could otherwise
 * arrive after the release, and the next holder would read the old value.
 */
final class ImmediateWrites implements RedisCacheManagerBuilderCustomizer, PriorityOrdered {

  /** Absent if the application builds the manager, which may apply the customizers too. */
  private static final String BOOT_CONFIGURATION =
      "org.springframework.boot.cache.autoconfigure.RedisCacheConfiguration";

  private final ConfigurableListableBeanFactory beans;
  private final RedisConnectionFactory redis;
  private final CacheOperationSource operations =
      new AnnotationCacheOperationSource(/* publicMethodsOnly= */ false);

  ImmediateWrites(ConfigurableListableBeanFactory beans, RedisConnectionFactory redis) {
    this.beans = beans;
    this.redis = redis;
  }

  /** Runs first, so that a writer from the application's customizer replaces this one. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void customize(RedisCacheManagerBuilder caches) {
    if (Stream.of(beans.getBeanDefinitionNames())
            .anyMatch(
                bean -> BOOT_CONFIGURATION.equals(beans.getBeanDefinition(bean).getBeanClassName()))
        && Stream.of(beans.getBeanDefinitionNames()).anyMatch(this::cachesUnderLock)) {
      caches.cacheWriter(
          EventLoopGuard.guard(
              RedisCacheWriter.create(redis, writer -> writer.immediateWrites()),
              RedisCacheWriter.nonLockingRedisCacheWriter(redis)));
    }
  }

  private boolean cachesUnderLock(String bean) {
    try {
      return Stream.of(beans.getType(bean, /* allowFactoryBeanInit= */ false), targetClassOf(bean))
          .filter(Objects::nonNull)
          .map(ClassUtils::getUserClass)
          .distinct()
          .anyMatch(this::cachesUnderLock);
    } catch (BeansException | IllegalStateException | LinkageError e) {
      // The bean refers to missing classes, so its methods cannot be called either.
      return false;
    }
  }

  private boolean cachesUnderLock(Class<?> type) {
    MethodFilter caching =
        method ->
            AnnotatedElementUtils.hasAnnotation(method, Locked.class)
                && operations.hasCacheOperations(method, type);
    return AnnotationUtils.isCandidateClass(type, Locked.class)
        && !MethodIntrospector.selectMethods(type, caching).isEmpty();
  }

  /** Looks behind the proxy of a finished bean, whose type may be only an interface. */
  private @Nullable Class<?> targetClassOf(String name) {
    Object bean = beans.containsSingleton(name) ? beans.getSingleton(name) : null;
    return AopUtils.isAopProxy(bean)
        ? AopProxyUtils.ultimateTargetClass(Objects.requireNonNull(bean))
        : null;
  }
}
