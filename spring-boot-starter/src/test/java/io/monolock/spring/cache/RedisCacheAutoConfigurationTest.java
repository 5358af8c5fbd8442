// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.api.async.RedisAsyncCommands;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.target.EmptyTargetSource;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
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
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.ReactiveRedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.test.util.AopTestUtils;
import reactor.core.publisher.ConnectableFlux;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

class RedisCacheAutoConfigurationTest {

  private static final String ASYNCHRONOUS = "asynchronousWrites";

  @EnableCaching
  static class Caching {}

  public static class Prices {
    @CachePut("price")
    @Locked(key = "price")
    public String update(String id) {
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

  static class Catalog {
    @Autowired Unrelated prices;
  }

  static class LockedCaller {
    @Autowired Catalog catalog;

    @Locked(key = "price")
    void reprice() {}
  }

  static class DirectCaller {
    @Autowired BlockingLocker locker;
    @Autowired CacheManager caches;
  }

  /** Each result is produced on the event loop of the cache's connection. */
  static class FromRedis {
    @CachePut(cacheNames = "price", key = "'42'")
    @Locked(key = "price")
    Mono<String> mono(Mono<String> reply) {
      return reply;
    }

    @CachePut(cacheNames = "price", key = "'42'")
    @Locked(key = "price")
    Flux<String> flux(Mono<String> reply) {
      return reply.flux();
    }

    @CachePut(cacheNames = "price", key = "'42'")
    @Locked(key = "price")
    CompletableFuture<String> future(Mono<String> reply) {
      return reply.toFuture();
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
    static final BatchStrategy SCAN = BatchStrategies.scan(100);

    @Bean
    CacheManager caches(
        RedisConnectionFactory redis,
        ObjectProvider<RedisCacheManagerBuilderCustomizer> customizers) {
      var builder =
          RedisCacheManager.builder(RedisCacheWriter.nonLockingRedisCacheWriter(redis, SCAN))
              .enableStatistics();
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

              assertLockedUntilWritten(
                  context, CompletableFuture.supplyAsync(() -> prices.update("42")));
            });
  }

  @Test
  void lazyBeanCountsOnceItIsCreated() {
    runner
        .withBean("prices", Prices.class, Prices::new, bean -> bean.setLazyInit(true))
        .run(
            context -> {
              assertThat(context.getBeanFactory().containsSingleton("prices")).isFalse();
              cacheOf(context).clear();

              context.getBean(Prices.class);

              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
            });
  }

  @ParameterizedTest
  @ValueSource(strings = {"mono", "flux", "future"})
  void resultFromTheEventLoopIsCachedBeforeTheRelease(String kind) {
    runner
        .withBean(FromRedis.class)
        .run(
            context -> {
              FromRedis prices = context.getBean(FromRedis.class);
              ReactiveRedisConnection connection =
                  context.getBean(LettuceConnectionFactory.class).getReactiveConnection();
              Mono<String> reply = connection.ping().delaySubscription(Duration.ofMillis(50));
              assertThat(cacheOf(context).retrieve("42").join()).isNull();
              redis.command("CLIENT", "PAUSE", "60000", "WRITE");

              var update =
                  switch (kind) {
                    case "mono" -> prices.mono(reply).toFuture();
                    case "flux" -> prices.flux(reply).last().toFuture();
                    default -> prices.future(reply);
                  };

              assertLockedUntilWritten(context, update);
            });
  }

  private void assertLockedUntilWritten(ApplicationContext context, CompletableFuture<?> update) {
    await().until(() -> redis.commandAsString("INFO", "clients").contains("blocked_clients:1"));

    LockOptions briefly = LockOptions.of(Duration.ofMinutes(1)).waitAtMost(Duration.ofMillis(200));
    assertThatThrownBy(context.getBean(ReactiveLocker.class).acquire("price", briefly)::block)
        .isInstanceOf(LockNotAcquiredException.class);
    redis.command("CLIENT", "UNPAUSE");
    assertThat(update).succeedsWithin(Duration.ofMinutes(1));
    assertThat(redis.commandAsLong("EXISTS", "price::42")).isOne();
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        LockedCaller.class,
        DirectCaller.class,
        LazyField.class,
        LazyArgument.class,
        LazySetter.class
      })
  void cacheThatLockedCodeReachesThroughOtherBeansCounts(Class<?> caller) {
    runner
        .withUserConfiguration(caller, Catalog.class, Unrelated.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false));
  }

  static class LazyField {
    @Autowired @Lazy Catalog catalog;

    @Locked(key = "price")
    void reprice() {}
  }

  static class LazyArgument {
    LazyArgument(@Lazy Catalog catalog) {}

    @Locked(key = "price")
    void reprice() {}
  }

  static class LazySetter {
    @Autowired
    @Lazy
    void setCatalog(Catalog catalog) {}

    @Locked(key = "price")
    void reprice() {}
  }

  @Scope(scopeName = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class ScopedCatalog extends Catalog {
    void load() {}
  }

  @Test
  void scopedDependencyCountsOnceItIsUsed() {
    runner
        .withUserConfiguration(LockedCaller.class, ScopedCatalog.class, Unrelated.class)
        .run(
            context -> {
              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true);

              context.getBean(ScopedCatalog.class).load();

              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
            });
  }

  @Test
  void beanWithoutADefinitionCountsOnceItIsCreated() {
    runner.run(
        context -> {
          assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true);

          context.getAutowireCapableBeanFactory().createBean(DirectCaller.class);

          assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
        });
  }

  static class WithLazyBean {
    @Bean
    Unrelated prices() {
      return new Unrelated();
    }

    @Bean
    @Lazy
    String report(CacheManager caches) {
      return caches.toString();
    }
  }

  @Test
  void lazyBeanOfTheSameConfigurationIsNoDependency() {
    runner
        .withUserConfiguration(WithLazyBean.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true));
  }

  static class CircularCatalog {
    @Autowired CircularCaller caller;
    @Autowired CacheManager caches;
  }

  static class CircularCaller {
    @Autowired CircularCatalog catalog;

    @Locked(key = "price")
    void reprice() {}
  }

  @Test
  void circularDependencyCounts() {
    runner
        .withAllowCircularReferences(true)
        .withUserConfiguration(CircularCatalog.class, CircularCaller.class)
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false));
  }

  static class Stock {
    @CachePut(cacheNames = "price", key = "'42'")
    Mono<String> mono() {
      return Mono.just("100");
    }

    @CachePut(cacheNames = "price", key = "'42'")
    Flux<String> flux() {
      return Flux.just("100");
    }

    @CacheEvict(cacheNames = "price", key = "'42'", beforeInvocation = true)
    ConnectableFlux<String> shared() {
      return Flux.just("100").publish();
    }
  }

  @Test
  void resultKeepsItsDeclaredSubclass() {
    runner
        .withUserConfiguration(Stock.class, Prices.class)
        .run(
            context ->
                assertThat(context.getBean(Stock.class).shared().autoConnect().blockLast())
                    .isEqualTo("100"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void cachingMethodThatIsSubscribedUnderALockCountsHoweverItWasFound(boolean many) {
    runner
        .withBean(Stock.class)
        .run(
            context -> {
              Stock stock = context.getBean(Stock.class);
              Mono<String> write = Mono.defer(() -> many ? stock.flux().last() : stock.mono());
              write.block();
              await().until(() -> redis.commandAsLong("DEL", "price::42") == 1);
              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true);
              redis.command("CLIENT", "PAUSE", "60000", "WRITE");

              var update =
                  context
                      .getBean(ReactiveLocker.class)
                      .withLock("price", write.subscribeOn(Schedulers.boundedElastic()))
                      .toFuture();

              assertLockedUntilWritten(context, update);
            });
  }

  @Test
  void eventLoopWithAnotherNameDoesNotWait() {
    runner
        .withBean(Prices.class)
        .run(
            context -> {
              var writer =
                  CompletableFuture.supplyAsync(
                      () -> writerOf(context),
                      task -> new DefaultThreadFactory("shop").newThread(task).start());

              assertThat(writer.join()).hasFieldOrPropertyWithValue(ASYNCHRONOUS, true);
            });
  }

  @Test
  void threadWithALockAlwaysWaits() {
    runner.run(
        context -> {
          Object writer =
              context.getBean(BlockingLocker.class).withLock("price", lock -> writerOf(context));

          assertThat(writer).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
        });
  }

  static class OfTenant {
    @CachePut(cacheNames = "price", key = "T(Thread).currentThread().name")
    Mono<String> mono() {
      return Mono.just("100");
    }

    @CacheEvict(cacheNames = "price", key = "T(Thread).currentThread().name")
    CompletableFuture<String> evict() {
      return CompletableFuture.completedFuture("100");
    }

    @CacheEvict(cacheNames = "price", allEntries = true, beforeInvocation = true)
    CompletableFuture<String> relay(CompletableFuture<String> work) {
      return work;
    }
  }

  @Test
  void otherResultsKeepTheirThreadAndCancellation() {
    runner
        .withUserConfiguration(Prices.class, OfTenant.class)
        .run(
            context -> {
              OfTenant prices = context.getBean(OfTenant.class);
              String key = "price::" + Thread.currentThread().getName();
              var work = new CompletableFuture<String>();

              prices.mono().block();
              assertThat(redis.commandAsLong("EXISTS", key)).isOne();
              assertThat(prices.evict()).isCompleted();
              assertThat(redis.commandAsLong("EXISTS", key)).isZero();
              prices.relay(work).cancel(true);
              assertThat(work).isCancelled();
            });
  }

  @Test
  void beanThatIsCreatedAfterTheManagerCountsBehindAnInterface() {
    runner
        .withBean(
            "evicting",
            UnaryOperator.class,
            Evicting::new,
            bean -> bean.setDependsOn("cacheManager"))
        .run(
            context ->
                assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false));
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
  void managerOfTheApplicationKeepsTheSettingsOfItsWriter() {
    runner
        .withUserConfiguration(OwnManager.class, Prices.class)
        .run(
            context -> {
              context.getBean(Prices.class).update("42");

              assertThat(writerOf(context))
                  .hasFieldOrPropertyWithValue(ASYNCHRONOUS, false)
                  .hasFieldOrPropertyWithValue("batchStrategy", OwnManager.SCAN);
              assertThat(((RedisCache) cacheOf(context)).getStatistics().getPuts()).isOne();
            });
  }

  @Test
  void managerOfTheApplicationKeepsALockingOrCustomWriter() {
    runner
        .withUserConfiguration(OwnWriter.class, OwnManager.class, Prices.class)
        .run(
            context ->
                assertThat(AopUtils.isAopProxy(cacheOf(context).getNativeCache())).isFalse());
    RedisCacheWriter custom =
        ProxyFactory.getProxy(RedisCacheWriter.class, EmptyTargetSource.INSTANCE);
    runner
        .withBean(CacheManager.class, () -> RedisCacheManager.builder(custom).build())
        .withBean(Prices.class)
        .run(context -> assertThat(cacheOf(context).getNativeCache()).isSameAs(custom));
  }

  @Test
  void managerOfTheApplicationWaitsWithoutTheCacheModuleOfBoot() {
    runner
        .withClassLoader(new FilteredClassLoader(RedisCacheManagerBuilderCustomizer.class))
        .withUserConfiguration(OwnManager.class, Prices.class)
        .run(
            context -> {
              assertThat(context).doesNotHaveBean(ImmediateWrites.OfBoot.class);
              assertThat(writerOf(context)).hasFieldOrPropertyWithValue(ASYNCHRONOUS, false);
            });
  }

  @Test
  void nothingIsConfiguredForACacheThatAlwaysWaits() {
    runner
        .withClassLoader(new FilteredClassLoader(RedisCacheWriter.RedisCacheWriterConfigurer.class))
        .run(context -> assertThat(context).doesNotHaveBean(LockedCaching.class));
  }
}
