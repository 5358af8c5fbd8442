// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.Transfer;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import reactor.core.publisher.Mono;

/**
 * Base class for store tests on real servers: shares one client and closes lockers and stores after
 * each test.
 */
abstract class RedisStoreTestBase {

  static final String ALICE = "Alice-Alice-Alice-Alic";
  static final String BOB = "Bob_Bob_Bob_Bob_Bob_Bo";
  static final LockKeys A = LockKeys.of("lock:a");
  static final LockKeys B = LockKeys.of("lock:b");
  static final LockKeys AB = LockKeys.of(List.of("lock:a", "lock:b"));
  static final Duration LONG = Duration.ofSeconds(60);
  static final Duration TIMEOUT = Duration.ofSeconds(20);

  static RedisClient client;

  private final List<ReactiveLocker> openLockers = new ArrayList<>();
  private final List<RedisLockStore> stores = new ArrayList<>();

  @BeforeAll
  static void createClient() {
    client = RedisClient.create();
  }

  @AfterAll
  static void shutDownClient() {
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
  }

  @AfterEach
  void closeStores() {
    openLockers.forEach(locker -> locker.close().block(TIMEOUT));
    stores.forEach(store -> store.close().block(TIMEOUT));
  }

  RedisLockStore storeOn(RedisServer server) {
    return storeOn(RedisURI.create(server.uri()));
  }

  RedisLockStore storeOn(RedisURI uri) {
    return closedAfterTest(RedisLockStore.create(client, uri));
  }

  RedisLockStore closedAfterTest(RedisLockStore store) {
    stores.add(store);
    return store;
  }

  ReactiveLocker closedAfterTest(ReactiveLocker.Builder builder) {
    ReactiveLocker locker = builder.build();
    openLockers.add(locker);
    return locker;
  }

  static <T> T result(Mono<T> call) {
    return call.block(TIMEOUT);
  }

  static Grant acquire(RedisLockStore store, LockKeys keys, String token) {
    return result(store.acquire(new AcquireRequest(keys, token, "", LONG, false)));
  }

  static StoreFailure failure(Mono<?> call) {
    return assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> call.block(TIMEOUT))
        .actual();
  }

  /** Returns all calls that have an effect if {@link #ALICE} holds the keys exclusively. */
  static List<Mono<?>> exclusiveHolderCalls(RedisLockStore store, LockKeys keys) {
    return List.of(
        store.acquire(new AcquireRequest(keys, ALICE, "", LONG, false)),
        store.acquire(new AcquireRequest(keys, ALICE, "", LONG, true)),
        store.extend(new ExtendRequest(keys, ALICE, LONG)),
        store.remaining(keys, ALICE),
        store
            .transfer(ALICE, new AcquireRequest(keys, BOB, "", LONG, false))
            .flatMap(Transfer::grant),
        store
            .transfer(BOB, new AcquireRequest(keys, ALICE, "", LONG, true))
            .flatMap(Transfer::grant),
        store.locks.memberOperations().raiseFence(keys, ALICE, 1),
        store.release(new ReleaseRequest(keys, ALICE, LONG)),
        store.release(new ReleaseRequest(keys, ALICE, Duration.ZERO)),
        store.forceRelease(keys.asList().get(0)));
  }

  /** Returns all calls that have an effect if {@link #ALICE} holds a permit for the keys. */
  static List<Mono<?>> permitHolderCalls(RedisLockStore store, LockKeys keys) {
    LockStore permits = store.in(new Mode(3, false));
    return List.of(
        permits.acquire(new AcquireRequest(keys, ALICE, "", LONG, false)),
        permits.acquire(
            new AcquireRequest(LockKeys.of(keys.asList().get(0)), ALICE, "", LONG, true)),
        permits.extend(new ExtendRequest(keys, ALICE, LONG)),
        permits.remaining(keys, ALICE),
        permits
            .transfer(ALICE, new AcquireRequest(keys, BOB, "", LONG, false))
            .flatMap(Transfer::grant),
        permits.release(new ReleaseRequest(keys, BOB, LONG)),
        permits.release(new ReleaseRequest(keys, BOB, Duration.ZERO)));
  }

  /** Returns how often the server has run a command, including calls from scripts. */
  static long calls(RedisServer server, String command) {
    return server
        .commandAsString("INFO", "commandstats")
        .lines()
        .filter(line -> line.matches("cmdstat_(" + command + "):.*"))
        .mapToLong(line -> Long.parseLong(line.replaceFirst(".*:calls=(\\d+),.*", "$1")))
        .sum();
  }
}
