// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.TargetSource;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.target.AbstractLazyCreationTargetSource;
import org.springframework.aop.target.HotSwappableTargetSource;
import org.springframework.aop.target.LazyInitTargetSource;
import org.springframework.aop.target.SimpleBeanTargetSource;
import org.springframework.aop.target.dynamic.AbstractRefreshableTargetSource;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Finds the application's current connection factory, behind any scopes and proxies. */
final class FactoryReference {

  private final Supplier<@Nullable Object> lookup;
  private boolean replaceable;
  private boolean dependsOnCaller;
  private String description = "the connection factory";

  FactoryReference(
      ObjectProvider<RedisConnectionFactory> provider, ConfigurableListableBeanFactory beans) {
    Object bean = provider.getIfAvailable();
    Supplier<@Nullable Object> currentBean =
        bean == null ? () -> null : lookupOf(bean, provider, beans);
    Object target = unwrap(bean, source -> classify(source, beans));
    Supplier<@Nullable Object> current = () -> unwrap(currentBean.get(), source -> {});
    // A prototype or a pool would create a factory for each lookup.
    this.lookup = dependsOnCaller && !isSame(target, current.get()) ? () -> target : current;
  }

  /** Returns the factory, or its proxy if that has no target now. */
  @Nullable Object get() {
    return lookup.get();
  }

  boolean isReplaceable() {
    return replaceable;
  }

  /** Returns whether different threads or calls may get different factories. */
  boolean dependsOnCaller() {
    return dependsOnCaller;
  }

  String description() {
    return description;
  }

  @SuppressWarnings("ReferenceEquality") // a proxy may forward equals
  static boolean isSame(@Nullable Object one, @Nullable Object other) {
    return one == other;
  }

  private Supplier<@Nullable Object> lookupOf(
      Object bean,
      ObjectProvider<RedisConnectionFactory> provider,
      ConfigurableListableBeanFactory beans) {
    String[] names = beans.getBeanNamesForType(RedisConnectionFactory.class, true, false);
    for (String name : names) {
      if (isSame(beans.getSingleton(name), bean)) {
        // Unlike getBean, this does not recreate a singleton while the application replaces it.
        return () -> beans.getSingleton(name);
      }
    }
    if (!(bean instanceof Advised)) {
      for (String name : names) {
        if (!beans.isSingleton(name)) {
          classifyScope(name, beans);
          return provider::getIfAvailable;
        }
      }
    }
    return () -> bean;
  }

  private void classify(TargetSource source, ConfigurableListableBeanFactory beans) {
    if (source instanceof SimpleBeanTargetSource scoped) {
      classifyScope(scoped.getTargetBeanName(), beans);
    } else if (!source.isStatic()
        && !(source instanceof LazyInitTargetSource
            || source instanceof AbstractLazyCreationTargetSource)) {
      replaceable = true;
      dependsOnCaller |=
          !(source instanceof HotSwappableTargetSource
              || source instanceof AbstractRefreshableTargetSource);
      description = "the connection factory behind " + source.getClass().getName();
    }
  }

  private void classifyScope(String name, ConfigurableListableBeanFactory beans) {
    if (beans.containsBean(name) && !beans.isSingleton(name)) {
      String scope = beans.getMergedBeanDefinition(name).getScope();
      replaceable = true;
      dependsOnCaller |= !"refresh".equals(scope);
      description = "the connection factory in scope '" + scope + "'";
    }
  }

  private static @Nullable Object unwrap(@Nullable Object factory, Consumer<TargetSource> visitor) {
    if (!(factory instanceof Advised proxy)) {
      return factory;
    }
    try {
      TargetSource source = proxy.getTargetSource();
      visitor.accept(source);
      Object target = source.getTarget();
      if (target == null) {
        return factory;
      }
      source.releaseTarget(target); // only its settings are needed
      return unwrap(target, visitor);
    } catch (Exception e) {
      // A request-scoped factory, for example, has no target outside a request.
      return factory;
    }
  }
}
