// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Builds lockers as an application would, for tests that inject faults into real servers. */
abstract class LockerUnderFault {

  static final Duration LIMIT = Duration.ofSeconds(20);

  /** A short command timeout, for tests that wait for it. */
  static final Duration COMMAND_TIMEOUT = Duration.ofMillis(300);

  /** Long enough that a slow reply on a busy machine is not mistaken for a dead connection. */
  static final Duration LONG_TIMEOUT = Duration.ofSeconds(5);

  /** The TTL outlasts the test, so a key that disappears was released and did not expire. */
  static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(60));

  static final LockOptions ONCE = OPTIONS.waitAtMost(Duration.ZERO);

  /** Unlike with {@link #ONCE}, the attempt is not resent after a connection failure. */
  static final LockOptions NO_RETRY = OPTIONS.retry(Retry.max(0));

  /** The observer events of all lockers. */
  final RecordedEvents events = new RecordedEvents();

  /** The timer of all lockers of a test. */
  final SkippableClock clock = new SkippableClock();

  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private final List<RedisClient> clients = new ArrayList<>();

  @AfterEach
  void closeAll() {
    lockers.forEach(locker -> locker.close().block(LIMIT));
    lockers.clear();
    clients.forEach(client -> client.shutdown(0, 2, TimeUnit.SECONDS));
    clients.clear();
  }

  RedisClient client(@Nullable ClientResources resources, ClientOptions options) {
    RedisClient client = resources == null ? RedisClient.create() : RedisClient.create(resources);
    client.setOptions(options);
    clients.add(client);
    return client;
  }

  ReactiveLocker locker(RedisClient client, RedisURI uri) {
    return locker(client, uri, LONG_TIMEOUT);
  }

  ReactiveLocker locker(RedisClient client, RedisURI uri, Duration commandTimeout) {
    return buildLocker(
        ReactiveLocker.builder(RedisLockStore.create(client, uri))
            .commandTimeout(commandTimeout)
            .closeTimeout(Duration.ofSeconds(1)));
  }

  ReactiveLocker locker(RedisURI uri) {
    return locker(client(null, ClientOptions.create()), uri);
  }

  ReactiveLocker locker(String uri) {
    return locker(RedisURI.create(uri));
  }

  ReactiveLocker buildLocker(ReactiveLocker.Builder builder) {
    ReactiveLocker locker = builder.timer(clock).observer(events).build();
    lockers.add(locker);
    return locker;
  }

  /** Opens the connection and loads the scripts into the server. */
  static void warmUp(ReactiveLocker locker) {
    locker
        .withLock("warm-up", OPTIONS.waitAtMost(LIMIT), lock -> lock.extend(Duration.ofSeconds(61)))
        .retry(20)
        .block(LIMIT);
  }

  /** Returns the result of a release, and retries because it can time out on a slow machine. */
  static boolean releaseWithRetry(Lock lock) {
    return Mono.defer(lock::release).retry(20).block(LIMIT);
  }

  static LockStoreException storeError(Mono<?> call) {
    return assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> call.block(LIMIT))
        .actual();
  }

  /** Returns the error of a call. Fails the test if the call does not fail in time. */
  static Throwable failure(CompletableFuture<?> call) {
    return assertThat(call)
        .failsWithin(LIMIT)
        .withThrowableOfType(ExecutionException.class)
        .actual()
        .getCause();
  }

  /**
   * Advances the clock past the timeouts of a call without a reply, by at most a third of the
   * default test TTL.
   */
  <T> Mono<T> skippingTimeouts(Mono<T> call) {
    return call.or(
        Flux.range(0, 4)
            .delayElements(Duration.ofMillis(100))
            .doOnNext(step -> clock.skip(LONG_TIMEOUT))
            .then(Mono.never()));
  }

  static void sleep(Duration time) {
    Mono.delay(time).block(LIMIT);
  }

  static Duration timed(Runnable action) {
    long start = System.nanoTime();
    action.run();
    return Duration.ofNanos(System.nanoTime() - start);
  }

  static boolean exists(RedisServer server, String key) {
    return server.commandAsLong("EXISTS", key) == 1;
  }

  /** Describes the outcome of a call as text. */
  static Mono<String> outcome(String name, Supplier<Mono<?>> call) {
    return Mono.defer(call::get)
        .map(value -> name + ": value")
        .defaultIfEmpty(name + ": empty")
        .onErrorResume(e -> Mono.just(name + ": " + e.getClass().getSimpleName()));
  }
}
