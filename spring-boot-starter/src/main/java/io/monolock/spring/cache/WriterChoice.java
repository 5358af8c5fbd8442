// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static java.util.Objects.requireNonNull;

import io.monolock.blocking.BlockingLock;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.TargetSource;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;

/**
 * Uses the writer that waits for its writes if locked code can reach a cache, or if the thread has
 * a lock.
 */
record WriterChoice(
    LockedCaching caching, RedisCacheWriter immediate, RedisCacheWriter asynchronous)
    implements TargetSource, MethodInterceptor {

  RedisCacheWriter asWriter() {
    caching.onRedisCache();
    ProxyFactory proxy = new ProxyFactory(RedisCacheWriter.class, (MethodInterceptor) this);
    proxy.setTargetSource(this);
    return (RedisCacheWriter) proxy.getProxy();
  }

  @Override
  public Class<?> getTargetClass() {
    return RedisCacheWriter.class;
  }

  @Override
  public RedisCacheWriter getTarget() {
    boolean mayBeLocked = caching.waitsForWrites() || BlockingLock.current().isPresent();
    return mayBeLocked && !EventLoops.isCurrent() ? immediate : asynchronous;
  }

  @Override
  public @Nullable Object invoke(MethodInvocation call) throws Throwable {
    String name = call.getMethod().getName();
    if (name.equals("withStatisticsCollector")) {
      var collector = (CacheStatisticsCollector) requireNonNull(call.getArguments()[0]);
      return new WriterChoice(
              caching,
              immediate.withStatisticsCollector(collector),
              asynchronous.withStatisticsCollector(collector))
          .asWriter();
    }
    Object result = call.proceed();
    // After a miss, the method and possibly its write run on the thread that completes the lookup.
    return result instanceof CompletableFuture && name.equals("retrieve")
        ? caching.offEventLoop(result)
        : result;
  }

  static final class Hints implements RuntimeHintsRegistrar {

    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      hints
          .proxies()
          .registerJdkProxy(AopProxyUtils.completeJdkProxyInterfaces(RedisCacheWriter.class));
      hints
          .reflection()
          .registerType(RedisCacheManager.class, type -> type.withField("cacheWriter"))
          .registerType(
              TypeReference.of("org.springframework.data.redis.cache.DefaultRedisCacheWriter"),
              type ->
                  Stream.of(
                          "asynchronousWrites",
                          "sleepTime",
                          "connectionFactory",
                          "batchStrategy",
                          "statistics")
                      .forEach(type::withField));
    }
  }
}
