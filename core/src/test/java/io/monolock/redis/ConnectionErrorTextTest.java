// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A refused connection must not read like a DNS fault, on any topology. */
class ConnectionErrorTextTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static RedisServer stopped;

  @BeforeAll
  static void reserveAddress() {
    stopped = RedisServer.start();
    stopped.stop();
  }

  @AfterAll
  static void releaseAddress() {
    stopped.close();
  }

  private static Throwable errorOf(RedisLockStore store, AbstractRedisClient client) {
    ReactiveLocker locker = ReactiveLocker.builder(store).commandTimeout(TIMEOUT).build();
    Throwable error = catchThrowable(() -> locker.inspect("a").block(TIMEOUT));
    locker.close().block(TIMEOUT);
    client.shutdown(0, 0, TimeUnit.SECONDS);

    assertThat(error).hasMessageContaining(":" + stopped.port());
    assertThat(withCausesAndSuppressed(error))
        .noneMatch(each -> each.toString().contains("unresolved"));
    return error;
  }

  private static Stream<Throwable> withCausesAndSuppressed(Throwable error) {
    return Stream.concat(
        Stream.of(error),
        Stream.concat(Stream.of(error.getSuppressed()), Stream.ofNullable(error.getCause()))
            .flatMap(ConnectionErrorTextTest::withCausesAndSuppressed));
  }

  @Test
  void singleServerErrorNamesPlainAddressAndKeepsItsCause() {
    RedisClient client = RedisClient.create();

    Throwable error =
        errorOf(RedisLockStore.create(client, RedisURI.create(stopped.uri())), client);

    assertThat(withCausesAndSuppressed(error)).anyMatch(RedisConnectionException.class::isInstance);
  }

  @Test
  void sentinelErrorNamesPlainAddress() {
    RedisClient client = RedisClient.create();
    RedisURI uri = RedisURI.Builder.sentinel(stopped.host(), stopped.port(), "orders").build();

    errorOf(RedisLockStore.create(client, uri), client);
  }

  @Test
  void clusterErrorNamesPlainAddress() {
    RedisClusterClient client = RedisClusterClient.create(stopped.uri());

    errorOf(RedisLockStore.create(client), client);
  }
}
