// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.LockStore;
import io.monolock.test.DroppedSignals;
import io.monolock.test.FaultProxy;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * One locker on a Redis that it reaches through a proxy, connected and with its scripts known there
 * when a test begins; nothing may be dropped meanwhile.
 */
@ExtendWith({RedisExtension.class, DroppedSignals.class})
abstract class LockerBehindProxy extends LockerUnderFault {

  /** Far below the TTL, so that a key that is free in time was released. */
  static final Duration SOON = Duration.ofSeconds(10);

  final RedisServer server;
  final FaultProxy proxy;

  /** A client of the proxy, with no options of its own. */
  RedisClient client;

  ReactiveLocker locker;

  /** What came through the proxy since the test began. */
  Asked asked;

  LockerBehindProxy(RedisServer server) {

    this.server = server;
    this.proxy = FaultProxy.before(server);
  }

  @BeforeEach
  void open() {
    open(LONG_TIMEOUT);
  }

  /** Replaces the locker with one that quickly gives up a silent connection. */
  void openWithShortTimeout() {
    asked.close();
    closeAll();
    open(COMMAND_TIMEOUT);
  }

  private void open(Duration commandTimeout) {
    client = client(null, ClientOptions.create());
    locker = built(ReactiveLocker.builder(store()).commandTimeout(commandTimeout));
    warmUp(locker);
    asked = new Asked(server);
    events.clear();
  }

  /** One more store behind the proxy. */
  LockStore store() {
    return RedisLockStore.create(client, RedisURI.create(proxy.uri()));
  }

  /** Ends all faults, and proves with it that the locker is able to end. */
  @AfterEach
  void close() {
    server.resume();
    proxy.reset();
    asked.close();
    closeAll();
    proxy.close();
  }

  boolean isFree(String key) {
    return !exists(server, key);
  }

  long pttl(String key) {
    return server.commandAsLong("PTTL", key);
  }

  /** Lets a lock with the usual TTL expire, first for its holder and then in Redis. */
  void expire(String key) {
    clock.skip(OPTIONS.ttl());
    server.command("PEXPIRE", key, "0");
  }

  /** Skips to the next refresh of locks with the usual TTL. */
  void skipToRefresh() {
    clock.skip(OPTIONS.ttl().dividedBy(3));
  }

  /** Skips to the next refresh and waits until Redis has confirmed it for this many locks. */
  void refresh(int locks) {
    long before = events.count("refreshed");
    skipToRefresh();
    await()
        .pollInterval(Duration.ofMillis(5))
        .until(() -> events.count("refreshed") >= before + locks);
  }

  /** Skips to the next refresh and waits until Redis has executed whatever was sent then. */
  void passRefresh() {
    skipToRefresh();
    Mono.delay(Duration.ofMillis(50), clock).then(locker.inspect("other").retry(20)).block(LIMIT);
  }

  /** Skips to the next refresh and waits until the fault has made it fail. */
  void failRefresh(Trouble trouble) {
    skipToRefresh();
    Mono<?> failed =
        Flux.interval(Duration.ofMillis(5))
            .takeUntil(any -> events.count("refreshFailed") > 0)
            .then();
    (trouble.reason() == LockLostException.Reason.UNREACHABLE ? timingOut(failed) : failed)
        .block(LIMIT);
  }

  /** Starts a scope and waits until its body has been subscribed to. */
  <T> CompletableFuture<T> hold(LockOptions options, Mono<T> body) {
    CompletableFuture<Object> started = new CompletableFuture<>();
    CompletableFuture<T> result =
        locker.withLock("key", options, lock -> body.doOnRequest(started::complete)).toFuture();
    assertThat(started).succeedsWithin(LIMIT);
    return result;
  }

  /** Runs a body that never signals, which outlives the TTL but not maxHold. */
  void assertEndsAtMaxHold(Mono<?> body) {
    CompletableFuture<?> scope = hold(OPTIONS.maxHold(Duration.ofSeconds(90)), body);
    refresh(1);
    refresh(1);
    refresh(1);
    assertThat(scope).isNotDone();

    clock.skip(Duration.ofSeconds(30));

    assertLost(scope, LockLostException.Reason.MAX_HOLD);
    awaitFree("key", SOON);
  }

  static void assertLost(CompletableFuture<?> scope, LockLostException.Reason reason) {
    assertThat(failure(scope))
        .isInstanceOfSatisfying(
            LockLostException.class, e -> assertThat(e.reason()).isEqualTo(reason));
  }

  void awaitTaken(String key) {
    await().pollInterval(Duration.ofMillis(2)).until(() -> !isFree(key));
  }

  void awaitFree(String key, Duration within) {
    await().pollInterval(Duration.ofMillis(5)).atMost(within).until(() -> isFree(key));
  }

  void awaitNoKeys(Duration within) {
    KeyScanner keys = KeyScanner.of(server);
    await()
        .pollInterval(Duration.ofMillis(10))
        .atMost(within)
        .untilAsserted(() -> assertThat(keys.matching("*")).isEmpty());
  }
}
