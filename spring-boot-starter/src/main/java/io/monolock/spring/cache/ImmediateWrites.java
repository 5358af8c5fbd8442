// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static java.util.Objects.requireNonNull;

import java.time.Duration;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeansException;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.core.PriorityOrdered;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheManager.RedisCacheManagerBuilder;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Gives Redis cache managers a {@link WriterChoice} in place of the default writer. A write could
 * otherwise arrive after the release, and the next holder would read the old value.
 */
final class ImmediateWrites {

  private static final String BOOT_CONFIGURATION =
      "org.springframework.boot.cache.autoconfigure.RedisCacheConfiguration";

  private ImmediateWrites() {}

  /** Boot's configuration is absent if the application builds the manager. */
  private static boolean isManagedByBoot(ConfigurableListableBeanFactory beans) {
    return Stream.of(beans.getBeanDefinitionNames())
        .anyMatch(
            bean -> BOOT_CONFIGURATION.equals(beans.getBeanDefinition(bean).getBeanClassName()));
  }

  /** Runs first, so that a writer from the application's customizer replaces this one. */
  record OfBoot(
      ConfigurableListableBeanFactory beans, LockedCaching caching, RedisConnectionFactory redis)
      implements RedisCacheManagerBuilderCustomizer, PriorityOrdered {

    @Override
    public int getOrder() {
      return HIGHEST_PRECEDENCE;
    }

    @Override
    public void customize(RedisCacheManagerBuilder caches) {
      if (isManagedByBoot(beans)) {
        caches.cacheWriter(
            new WriterChoice(
                    caching,
                    RedisCacheWriter.create(redis, writer -> writer.immediateWrites()),
                    RedisCacheWriter.nonLockingRedisCacheWriter(redis))
                .asWriter());
      }
    }
  }

  /** A finished manager has no setter for its writer, and the writer shows none of its settings. */
  static final class OfApplication implements BeanPostProcessor, BeanFactoryAware {

    private @Nullable ConfigurableListableBeanFactory beans;

    @Override
    public void setBeanFactory(BeanFactory factory) {
      beans = (ConfigurableListableBeanFactory) factory;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      if (bean instanceof RedisCacheManager && !isManagedByBoot(requireNonNull(beans))) {
        try {
          replaceDefaultWriter(new DirectFieldAccessor(bean));
        } catch (BeansException e) {
          // The writer is of another class, and so the application's own.
        }
      }
      return bean;
    }

    private void replaceDefaultWriter(DirectFieldAccessor manager) {
      if (!(manager.getPropertyValue("cacheWriter") instanceof RedisCacheWriter writer)) {
        return;
      }
      var settings = new DirectFieldAccessor(writer);
      if (read(settings, "asynchronousWrites", Boolean.class)
          && read(settings, "sleepTime", Duration.class).isZero()) {
        RedisCacheWriter immediate =
            RedisCacheWriter.create(
                read(settings, "connectionFactory", RedisConnectionFactory.class),
                copy ->
                    copy.immediateWrites()
                        .batchStrategy(read(settings, "batchStrategy", BatchStrategy.class))
                        .collectStatistics(
                            read(settings, "statistics", CacheStatisticsCollector.class)));
        LockedCaching caching =
            requireNonNull(beans).getBean(LockedCaching.BEAN_NAME, LockedCaching.class);
        manager.setPropertyValue(
            "cacheWriter", new WriterChoice(caching, immediate, writer).asWriter());
      }
    }

    private static <T> T read(DirectFieldAccessor settings, String field, Class<T> type) {
      return type.cast(requireNonNull(settings.getPropertyValue(field)));
    }
  }
}
