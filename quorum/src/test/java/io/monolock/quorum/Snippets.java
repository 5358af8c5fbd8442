// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

/** Runs the code that the manual and this module's Javadoc show. */
@ExtendWith(RedisExtension.class)
class Snippets {

  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final RedisServer server;

  Snippets(RedisServer server) {
    this.server = server;
  }

  private record Report(String text) {}

  @BeforeEach
  void open() {
    // A JVM's first connection can take longer than the default timeouts of the examples.
    RedisLockStore first = RedisLockStore.create(server.uri());
    first.inspect("warm-up").then(first.close()).block(LIMIT);
  }

  @Test
  void quorum() {
    try (RedisServer second = RedisServer.start();
        RedisServer third = RedisServer.start()) {
      List<String> uris = List.of(server.uri(), second.uri(), third.uri());
      Mono<Report> work = Mono.just(new Report("done"));

      List<RedisLockStore> members =
          uris.stream().map(uri -> RedisLockStore.builder(uri).keyPrefix("lock:").build()).toList();
      QuorumLockStore store = QuorumLockStore.create(members, Duration.ofMinutes(10));
      ReactiveLocker locker = ReactiveLocker.create(store);

      store.declareNew().block(); // once, during provisioning

      assertThat(locker.withLock("report", Duration.ofSeconds(30), work).block(LIMIT))
          .isEqualTo(new Report("done"));
      locker.close().block(LIMIT);
    }
  }
}
