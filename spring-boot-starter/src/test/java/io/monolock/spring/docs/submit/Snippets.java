// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.submit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.springframework.http.HttpStatus;
import org.springframework.web.server.ResponseStatusException;
import reactor.core.publisher.Mono;

/** Runs the recipe against a duplicate submit, across an orderly shutdown. */
class Snippets {

  private static final Duration LIMIT = Duration.ofSeconds(30);

  @AutoClose final RedisServer server = RedisServer.start();

  private final class Instance implements AutoCloseable {
    private final ReactiveLocker locker =
        ReactiveLocker.builder(RedisLockStore.create(server.uri())).commandTimeout(LIMIT).build();

    Mono<Void> submit(String formId, Mono<Void> save) {
      Duration window = Duration.ofSeconds(30);
      return locker
          .tryWithLock(
              "submit:" + formId,
              lock -> save.then(lock.releaseAndKeepFor(window).onErrorComplete()).thenReturn(true))
          .switchIfEmpty(
              Mono.error(new ResponseStatusException(HttpStatus.CONFLICT, "Duplicate submit")))
          .then();
    }

    @Override
    public void close() {
      locker.close().block();
    }
  }

  @Test
  void duplicateSubmitIsRejectedAcrossDeployUnlessTheFirstFailed() {
    try (Instance old = new Instance()) {
      assertThatThrownBy(old.submit("a", Mono.error(new ArithmeticException()))::block)
          .isInstanceOf(ArithmeticException.class);
      await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "submit:a") == 0);
      old.submit("a", Mono.empty()).block();
    }

    try (Instance next = new Instance()) {
      assertThatThrownBy(next.submit("a", Mono.empty())::block)
          .isInstanceOfSatisfying(
              ResponseStatusException.class,
              error -> {
                assertThat(error.getStatusCode()).isEqualTo(HttpStatus.CONFLICT);
                assertThat(error.getHeaders().getFirst("Retry-After")).isNull();
                assertThat(error).hasNoCause(); // The starter would answer for a lock error.
              });
      assertThat(server.commandAsLong("TTL", "submit:a")).isBetween(1L, 30L);
    }
  }
}
