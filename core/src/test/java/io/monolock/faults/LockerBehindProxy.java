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
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Provides one locker that reaches Redis through a fault proxy. Each test starts connected and with
 * the scripts loaded, and fails if a signal is dropped.
 */
@ExtendWith({RedisExtension.class, DroppedSignals.class})
abstract class LockerBehindProxy extends LockerUnderFault {

  /** Far below the TTL, so a key that is free within this time was released and did not expire. */
  static final Duration SOON = Duration.ofSeconds(10);

  final RedisServer server;
  final FaultProxy proxy;

  /** A client with default options. */
  RedisClient client;

  ReactiveLocker locker;

  /** The scripts that Redis has received since the test started. */
  RecordedScripts sent;

  LockerBehindProxy(RedisServer server) {

    this.server = server;
    this.proxy = FaultProxy.before(server);
  }

  @BeforeEach
  void open() {
    open(LONG_TIMEOUT);
  }

  /** Replaces the locker with one that quickly closes an unresponsive connection. */
  void openWithShortTimeout() {
    sent.close();
    closeAll();
    open(COMMAND_TIMEOUT);
  }

  private void open(Duration commandTimeout) {
    client = client(null, ClientOptions.create());
    locker = buildLocker(ReactiveLocker.builder(store()).commandTimeout(commandTimeout));
    warmUp(locker);
    sent = new RecordedScripts(server);
    events.clear();
  }

  /** Creates another store that connects through the proxy. */
  LockStore store() {
    return RedisLockStore.create(client, RedisURI.create(proxy.uri()));
  }

  /** Clears all faults and checks that the locker can close. */
  @AfterEach
  void close() {
    server.resume();
    proxy.reset();
    sent.close();
    closeAll();
    proxy.close();
  }

  boolean isFree(String key) {
    return !exists(server, key);
  }

  long pttl(String key) {
    return server.commandAsLong("PTTL", key);
  }

  /** Expires a lock with the default test TTL, first for its holder and then in Redis. */
  void expire(String key) {
    clock.skip(OPTIONS.ttl());
    server.command("PEXPIRE", key, "0");
  }

  /** Advances the clock to the next refresh of locks with the default test TTL. */
  void skipToRefresh() {
    clock.skip(OPTIONS.ttl().dividedBy(3));
  }

  /** Advances to the next refresh and waits until Redis has confirmed it for this many locks. */
  void refresh(int locks) {
    long before = events.count("refreshed");
    skipToRefresh();
    awaitWithinPeriod()
        .pollInterval(Duration.ofMillis(5))
        .until(() -> events.count("refreshed") >= before + locks);
  }

  /** Advances to the next refresh and waits until Redis has executed any commands sent then. */
  void skipToRefreshAndSync() {
    skipToRefresh();
    Mono.delay(Duration.ofMillis(50), clock).then(locker.inspect("other").retry(20)).block(LIMIT);
  }

  /** Advances to the next refresh and waits until the fault has made it fail. */
  void failRefresh(Fault fault) {
    skipToRefresh();
    Mono<?> failed =
        Flux.interval(Duration.ofMillis(5))
            .takeUntil(any -> events.count("refreshFailed") > 0)
            .then();
    (fault.reason() == LockLostException.Reason.UNREACHABLE ? skippingTimeouts(failed) : failed)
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

  /** The clock also runs in real time, so a longer wait would accept the next regular refresh. */
  static ConditionFactory awaitWithinPeriod() {
    return await().atMost(OPTIONS.ttl().dividedBy(4));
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
