// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisMasters;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

/** Base class for quorum tests: three servers, and lockers that use them as members. */
@ExtendWith(RedisExtension.class)
abstract class QuorumTestBase {

  static final Duration LARGEST_TTL = Duration.ofDays(1);
  static final Duration LIMIT = Duration.ofSeconds(30);

  /** Includes opening a connection, which is slow when all processors are busy. */
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration MEMBER_TIMEOUT = Duration.ofSeconds(3);

  private final RedisMasters masters;
  private final RedisClient client = RedisClient.create();
  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private final List<FaultProxy> proxies = new ArrayList<>();

  QuorumTestBase(RedisMasters masters) {
    this.masters = masters;
  }

  @BeforeEach
  void declareNew() {
    QuorumLockStore store = store(masters.uris());
    get(store.declareNew().then(store.close()));
  }

  /** A locker with its own proxy to each member. */
  record Process(ReactiveLocker locker, List<FaultProxy> links) {

    /** Makes a member, counted from 1, unreachable for this process only. */
    void cut(int member) {
      links.get(member - 1).refuse();
      links.get(member - 1).cut();
    }

    /** Makes a single attempt, and returns false if it is refused or fails. */
    boolean canLock(String key, LockOptions options) {
      return Boolean.TRUE.equals(
          locker
              .tryAcquire(key, options)
              .hasElement()
              .onErrorReturn(LockException.class, false)
              .block(LIMIT));
    }
  }

  /** Creates a locker that reaches the members through its own proxies. */
  Process process() {
    return process(MEMBER_TIMEOUT);
  }

  Process process(Duration memberTimeout) {
    List<FaultProxy> links =
        Stream.of(1, 2, 3).map(number -> FaultProxy.before(server(number))).toList();
    proxies.addAll(links);
    List<String> uris = links.stream().map(FaultProxy::uri).toList();
    return new Process(locker(store(uris, memberTimeout)), links);
  }

  /** Creates a locker that reaches the members directly. */
  ReactiveLocker locker() {
    return locker(store(masters.uris()));
  }

  QuorumLockStore store(List<String> uris) {
    return store(uris, MEMBER_TIMEOUT);
  }

  private QuorumLockStore store(List<String> uris, Duration memberTimeout) {
    List<RedisLockStore> members =
        uris.stream().map(uri -> RedisLockStore.create(client, RedisURI.create(uri))).toList();
    return QuorumLockStore.builder(members, LARGEST_TTL).memberTimeout(memberTimeout).build();
  }

  ReactiveLocker locker(QuorumLockStore store) {
    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(COMMAND_TIMEOUT).build();
    lockers.add(locker);
    return locker;
  }

  RedisServer server(int number) {
    return masters.node(number - 1).server();
  }

  /** Simulates a crash of a server without persistence. */
  void restartEmpty(int number) {
    server(number).kill();
    server(number).restartEmpty();
  }

  /** Returns all keys on a member except its marker key. */
  List<String> locksAt(int number) {
    return ((List<?>) server(number).command("KEYS", "*"))
        .stream()
            .map(String::valueOf)
            .filter(key -> !key.startsWith("monolock:"))
            .sorted()
            .toList();
  }

  static <T> T get(Mono<T> mono) {
    return mono.block(LIMIT);
  }

  @AfterEach
  void closeAll() {
    proxies.forEach(FaultProxy::reset);
    lockers.forEach(locker -> locker.close().block(LIMIT));
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    proxies.forEach(FaultProxy::close);
  }
}
