// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.api.async.RedisAsyncCommands;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.test.util.AopTestUtils;

class RedisCacheAutoConfigurationTest {

  private static final String ASYNCHRONOUS = "asynchronousWrites";

  @EnableCaching
  static class Caching {}

  static class Prices {
    @CachePut("price")
    @Locked(key = "price")
    String update(String id) {
      return "100";
    }
  }

  static class Unrelated {
    @Cacheable("price")
    String read(String id) {
      return "100";
    }

    @Locked(key = "price")
    void recompute() {}
  }

  static class Evicting implements UnaryOperator<String> {
    @Override
    @CacheEvict("price")
    @Locked(key = "price")
    public String apply(String id) {
      return id;
    }
  }

  static class DeclaredAsInterface {
    @Bean
    UnaryOperator<String> evicting() {
      return new Evicting();
    }
  }

  static class OwnWriter {
    @Bean
    RedisCacheWriter writer(RedisConnectionFactory redis) {
      return RedisCacheWriter.lockingRedisCacheWriter(redis);
    }

    @Bean
    @Order(Ordered.HIGHEST_PRECEDENCE)
    RedisCacheManagerBuilderCustomizer customizer(RedisCacheWriter writer) {
      return caches -> caches.cacheWriter(writer);
    }
  }

  static class TwoFactories {
    @Bean
    LettuceConnectionFactory sessions() {
      return new LettuceConnectionFactory();
    }

    @Bean
    LettuceConnectionFactory redisConnectionFactory() {
      return new LettuceConnectionFactory();
    }
  }

  static class OwnManager {
    @Bean
    CacheManager caches(
        RedisConnectionFactory redis,
        ObjectProvider<RedisCacheManagerBuilderCustomizer> customizers) {
      var builder = RedisCacheManager.builder(redis);
      customizers.forEach(customizer -> customizer.customize(builder));
      return builder.build();
    }
  }

  @AutoClose private final RedisServer redis = RedisServer.start();

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  MonolockAutoConfiguration.class,
                  LockedAutoConfiguration.class,
                  DataRedisAutoConfiguration.class,
                  CacheAutoConfiguration.class,
                  RedisCacheAutoConfiguration.class))
          .withUserConfiguration(Caching.class)
          .withPropertyValues("monolock.store=memory", "spring.data.redis.url=" + redis.uri());

  private static Object writerOf(ApplicationContext context) {
    return AopTestUtils.getTargetObject(cacheOf(context).getNativeCache());
  }

  private static Cache cacheOf(ApplicationContext context) {
    return context.getBean(CacheManager.class).getCache("price");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writeOnTheEventLoopOfItsOwnConnectionDoesNotWait(boolean statistics) {
    runner
        .withPropertyValues("spring.cache.redis.enable-statistics=" + statistics)
        .withBean(Prices.class)
        .run(
            context -> {
              // Opens the reactive connection, which blocks.
              assertThat(cacheOf(context).retrieve("42").join()).isNull();
              try (var shared = context.getBean(RedisConnectionFactory.class).getConnection()) {
                var commands = (RedisAsyncCommands<?, ?>) shared.getNativeConnection();
                redis.command("CLIENT", "PAUSE", "60000", "WRITE");
                var write = commands.flushdb().thenRun(() -> cacheOf(context).put("42", "100"));
                redis.command("CLIENT", "UNPAUSE");

                assertThat(write.toCompletableFuture()).succeedsWithin(Duration.ofSeconds(30));
                await().until(() -> redis.commandAsLong("EXISTS", "price::42") == 1);
              }
            });
  }

  @Test
  void missContinuesOnAThreadThatMayWait() {
    runner
        .withBean(Prices.class)
        .run(
            context -> {
              var thread =
                  cacheOf(context).retrieve("42").thenApply(none -> Thread.currentThread());

              assertThat(thread.join().getName()).doesNotStartWith("lettuce-");
            });
  }

  @AutoConfiguration(after = CacheAutoConfiguration.class)
  static class OfAnotherLibrary {
    @Bean
    @ConditionalOnMissingBean
    RedisCacheManagerBuilderCustomizer timeToLive() {
      return caches -> {};
    }
  }

  @Test
  void defaultCustomizerOfAnotherLibraryRemains() {
    runner
        .withConfiguration(AutoConfigurations.of(OfAnotherLibrary.class))
        .run(context -> assertThat(context).hasBean("timeToLive"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lockLastsUntilTheCacheIsWritten(boolean statistics) {
    runner
        .withPropertyValues("spring.cache.redis.enable-statistics=" + statistics)
        .withBean(Prices.class)
        .run(
            context -> {
              Prices prices = context.getBean(Prices.class);
              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
              redis.command("CLIENT", "PAUSE", "60000", "WRITE");

              var update = CompletableFuture.supplyAsync(() -> prices.update("42"));
              await()
                  .until(
                      () -> redis.commandAsString("INFO", "clients").contains("blocked_clients:1"));

              assertThat(context.getBean(ReactiveLocker.class).tryAcquire("price").block())
                  .isNull();
              redis.command("CLIENT", "UNPAUSE");
              assertThat(update).succeedsWithin(Duration.ofMinutes(1));
              assertThat(redis.commandAsLong("EXISTS", "price::42")).isOne();
            });
  }

  @Test
  void lazyBeanCountsWithoutBeingCreated() {
    runner
        .withBean("prices", Prices.class, Prices::new, bean -> bean.setLazyInit(true))
        .run(
            context -> {
              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
              assertThat(context.getBeanFactory().containsSingleton("prices")).isFalse();
            });
  }

  @Test
  void beanBehindAnInterfaceProxyCounts() {
    runner
        .withUserConfiguration(DeclaredAsInterface.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false));
  }

  @Test
  void cacheStaysAsynchronousIfNoLockedMethodCaches() {
    runner
        .withBean(Unrelated.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true));
  }

  @Test
  void writerOfTheApplicationWins() {
    runner
        .withUserConfiguration(OwnWriter.class, Prices.class)
        .run(context -> assertThat(writerOf(context)).isSameAs(context.getBean("writer")));
  }

  @Test
  void writerUsesTheFactoryThatSpringBootChooses() {
    runner
        .withUserConfiguration(TwoFactories.class, Prices.class)
        .run(
            context ->
                assertThat(writerOf(context))
                    .hasFieldOrPropertyWithValue(ASYNCHRONOUS, false)
                    .hasFieldOrPropertyWithValue(
                        "connectionFactory", context.getBean("redisConnectionFactory")));
  }

  @Test
  void managerOfTheApplicationIsLeftAlone() {
    runner
        .withUserConfiguration(OwnManager.class, Prices.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true));
  }

  @Test
  void nothingIsConfiguredWithoutTheCacheModuleOfBoot4() {
    runner
        .withClassLoader(new FilteredClassLoader(RedisCacheManagerBuilderCustomizer.class))
        .run(context -> assertThat(context).doesNotHaveBean(ImmediateWrites.class));
  }
}
