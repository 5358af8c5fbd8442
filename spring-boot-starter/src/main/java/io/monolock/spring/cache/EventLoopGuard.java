// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import static java.util.Objects.requireNonNull;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.data.redis.cache.RedisCacheWriter;
import reactor.core.scheduler.Schedulers;

/**
 * Keeps a writer that waits for its writes from doing so on a thread of Lettuce, which may have to
 * deliver the reply itself.
 *
 * @param asynchronous makes the writes that still start on such a thread
 */
record EventLoopGuard(RedisCacheWriter asynchronous) implements MethodInterceptor {

  private static final Set<String> WRITES = Set.of("put", "evict", "remove", "clear", "clean");

  static RedisCacheWriter guard(RedisCacheWriter immediate, RedisCacheWriter asynchronous) {
    ProxyFactory proxy = new ProxyFactory(RedisCacheWriter.class, new EventLoopGuard(asynchronous));
    proxy.setTarget(immediate);
    return (RedisCacheWriter) proxy.getProxy();
  }

  @Override
  public @Nullable Object invoke(MethodInvocation call) throws Throwable {
    String name = call.getMethod().getName();
    if (WRITES.contains(name) && Thread.currentThread().getName().startsWith("lettuce-")) {
      return onAsynchronous(call);
    }
    Object result = call.proceed();
    if (name.equals("withStatisticsCollector")) {
      return guard(
          (RedisCacheWriter) requireNonNull(result),
          (RedisCacheWriter) requireNonNull(onAsynchronous(call)));
    }
    // After a miss, a reactive method and its write run on the thread that completes the lookup.
    return name.equals("retrieve") && result instanceof CompletableFuture<?> lookup
        ? lookup.whenCompleteAsync((value, error) -> {}, Schedulers.boundedElastic()::schedule)
        : result;
  }

  private @Nullable Object onAsynchronous(MethodInvocation call) throws Throwable {
    return AopUtils.invokeJoinpointUsingReflection(
        asynchronous, call.getMethod(), call.getArguments());
  }

  static final class Hints implements RuntimeHintsRegistrar {

    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      hints
          .proxies()
          .registerJdkProxy(AopProxyUtils.completeJdkProxyInterfaces(RedisCacheWriter.class));
    }
  }
}
