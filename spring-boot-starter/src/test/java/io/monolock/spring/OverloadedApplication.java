// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.redis.RedisLockStore;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.spring.metrics.MetricsAutoConfiguration;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;

/** Drives each kind of caller past the locker's limit beside a held lock, and prints the result. */
public final class OverloadedApplication {

  private static final String HELD = "held";

  enum Caller {
    HOT_KEY,
    DISTINCT_KEYS,
    SINGLE_ATTEMPTS,
    ANNOTATED_HOT_KEY,
    ANNOTATED_DISTINCT_KEYS
  }

  /** A bean with a locked method. */
  public static class Orders {
    @Locked(keys = "#p0", waitAtMost = "1m")
    public Mono<String> pay(String key) {
      return Mono.just(key);
    }
  }

  private OverloadedApplication() {}

  /** Takes the port of a Redis server. */
  public static void main(String[] arguments) {
    RedisURI uri = RedisURI.create("127.0.0.1", Integer.parseInt(arguments[0]));
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                MonolockAutoConfiguration.class,
                LockedAutoConfiguration.class,
                MetricsAutoConfiguration.class))
        .withBean(LockStore.class, () -> slow(RedisLockStore.create(RedisClient.create(), uri)))
        .withBean(MeterRegistry.class, SimpleMeterRegistry::new)
        .withBean(Orders.class)
        .run(OverloadedApplication::overload);
  }

  /** Makes grants slower than calls arrive, on any machine. */
  private static LockStore slow(LockStore redis) {
    return new DelegatingLockStore(redis) {
      @Override
      public Mono<Grant> acquire(AcquireRequest request) {
        return super.acquire(request).delayElement(Duration.ofMillis(500));
      }
    };
  }

  private static void overload(ApplicationContext context) {
    ReactiveLocker locker = context.getBean(ReactiveLocker.class);
    Orders orders = context.getBean(Orders.class);
    Lock held = locker.acquire(HELD, Duration.ofSeconds(15)).block();
    held.keepAlive().subscribe();
    for (Caller caller : Caller.values()) {
      AtomicBoolean refused = new AtomicBoolean();
      Disposable.Composite calls = Disposables.composite();
      for (int i = 0; i < 1_000_000 && !refused.get(); i++) {
        String key = caller + ":" + i;
        Mono<String> call =
            switch (caller) {
              case HOT_KEY -> locker.withLock(HELD, Mono.just(key));
              case DISTINCT_KEYS -> locker.withLock(key, Mono.just(key));
              case SINGLE_ATTEMPTS -> locker.tryWithLock(key, Mono.just(key));
              case ANNOTATED_HOT_KEY -> orders.pay(HELD);
              case ANNOTATED_DISTINCT_KEYS -> orders.pay(key);
            };
        calls.add(
            call.subscribe(
                null,
                error ->
                    refused.compareAndSet(
                        false, error instanceof LockStoreException e && e.isLimitExceeded())));
      }
      calls.dispose();
      System.out.printf(
          "%s is %s; the held lock is %s%n",
          caller, refused.get() ? "refused" : "unbounded", held.isValid() ? "valid" : "lost");
    }
  }
}
