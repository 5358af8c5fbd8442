// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs.tenants;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Runs the per-tenant limit recipe on two instances while the limit changes. */
@ExtendWith(RedisExtension.class)
class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private record Report() {}

  private final Map<String, Integer> limits = new ConcurrentHashMap<>();
  private final Queue<CompletableFuture<Report>> running = new ConcurrentLinkedQueue<>();
  private final RedisClient client;
  private final Instance first;
  private final Instance second;

  Snippets(RedisServer server) {
    client = RedisClient.create(server.uri());
    first = new Instance();
    second = new Instance();
  }

  private final class Instance {
    final ReactiveLocker locker =
        ReactiveLocker.builder(RedisLockStore.create(client))
            .defaults(LockOptions.of(TIMEOUT).waitAtMost(Duration.ZERO).fenced(true))
            .commandTimeout(TIMEOUT)
            .build();

    Mono<Report> export(String tenant) {
      LockOptions options = locker.defaults().fenced(false).finishOnCancel(true);
      return limitOf(tenant)
          .map(options::permits)
          .flatMap(limit -> locker.withLock("export:" + tenant, limit, lock -> render(tenant)));
    }

    private Mono<Integer> limitOf(String tenant) {
      return Mono.fromSupplier(() -> limits.get(tenant));
    }

    private Mono<Report> render(String tenant) {
      CompletableFuture<Report> report = new CompletableFuture<>();
      running.add(report);
      return Mono.fromFuture(report, true).name(tenant);
    }

    Disposable start(String tenant) {
      int before = running.size();
      Disposable result = export(tenant).subscribe();
      await().atMost(TIMEOUT).until(() -> running.size() > before);
      return result;
    }

    void assertFull(String tenant) {
      assertThatThrownBy(() -> export(tenant).block(TIMEOUT))
          .isInstanceOf(LockNotAcquiredException.class);
    }
  }

  @AfterEach
  void stop() {
    running.forEach(report -> report.complete(new Report()));
    Mono.when(first.locker.close(), second.locker.close()).block(TIMEOUT);
    client.shutdown(0, 0, TimeUnit.SECONDS);
  }

  private void finishOldest(int holdersLeft) {
    running.remove().complete(new Report());
    await().until(() -> first.locker.holders("export:a").count().block(TIMEOUT) == holdersLeft);
  }

  @Test
  void raisedLimitAdmitsMoreCallsOfThatTenantOnly() {
    limits.putAll(Map.of("a", 2, "b", 1));
    first.start("a");
    second.start("a");
    first.start("b");
    second.assertFull("a");

    limits.put("a", 4);

    second.start("a");
    first.start("a");
    second.assertFull("a");
    second.assertFull("b");
  }

  @Test
  void limitRaisedFromOneAppliesWhenRunningCallEnds() {
    limits.put("a", 1);
    first.start("a");
    limits.put("a", 2);
    second.assertFull("a");

    finishOldest(0);

    second.start("a");
    first.start("a");
    second.assertFull("a");
  }

  @Test
  void loweredLimitAdmitsNoCallUntilEnoughHaveEnded() {
    limits.put("a", 3);
    first.start("a");
    second.start("a");
    first.start("a");

    limits.put("a", 2);
    finishOldest(2);
    second.assertFull("a");
    finishOldest(1);

    second.start("a");
    first.assertFull("a");
  }

  @Test
  void cancelledExportCountsUntilItEnds() {
    limits.put("a", 2);
    first.start("a").dispose();
    first.start("a").dispose();

    second.assertFull("a");
  }
}
