// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.CurrentLock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Runs the examples of docs/blocking.md and of this module's Javadoc. */
class Snippets {

  private final ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
  private final BlockingLocker blocking = BlockingLocker.of(locker);
  private final List<String> written = new ArrayList<>();

  @AfterEach
  void close() {
    locker.close().block();
  }

  private static String render(long order) {
    return "paid " + order;
  }

  private void write(String row) {
    written.add(row);
  }

  @Test
  void withLockReturnsBodyResult() {
    BlockingLocker blocking = BlockingLocker.of(locker);
    String invoice = blocking.withLock("order:42", lock -> render(42));

    assertThat(invoice).isEqualTo("paid 42");
  }

  @Test
  void handleWorksWithTryWithResources() {
    List<String> rows = List.of("1", "2");

    try (BlockingLock lock = blocking.acquire("export")) {
      for (String row : rows) {
        lock.ensureHeld();
        write(row);
      }
    }

    assertThat(written).isEqualTo(rows);
  }

  @Test
  void blockingCallRunsInPipeline() {
    Mono<String> invoice =
        Mono.fromCallable(() -> blocking.withLock("order:42", lock -> render(42)))
            .subscribeOn(Schedulers.boundedElastic());

    assertThat(invoice.block()).isEqualTo("paid 42");
  }

  @Test
  void blockingWorkRunsInReactiveBody() {
    Mono<String> work = Mono.fromCallable(() -> render(42));
    Mono<String> invoice =
        locker.withLock("order:42", work.subscribeOn(Schedulers.boundedElastic()));

    assertThat(invoice.block()).isEqualTo("paid 42");
  }

  @Test
  void reactiveWorkSeesLockOfBlockingBody() {
    Mono<String> payment = CurrentLock.require("order:42").thenReturn("paid");

    String invoice =
        blocking.withLock("order:42", lock -> payment.contextWrite(lock.context()).block());

    assertThat(invoice).isEqualTo("paid");
  }

  @Test
  void standardLockIsAcquiredAndReleased() {
    Lock lock = blocking.asLock("order:42");
    lock.lock();
    try {
      write("paid");
    } finally {
      lock.unlock();
    }

    assertThat(written).containsExactly("paid");
    assertThat(locker.inspect("order:42").blockOptional()).isEmpty();
  }
}
