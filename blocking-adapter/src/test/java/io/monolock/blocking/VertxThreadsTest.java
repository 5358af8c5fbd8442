// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.test.CapturedLog;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Vert.x does not mark its event loops as non-blocking, so they are known by their names. */
class VertxThreadsTest {

  private final ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());

  private String lockOn(String thread) {
    return CompletableFuture.supplyAsync(
            () -> BlockingLocker.of(locker).withLock("order:42", lock -> "done"),
            task -> new Thread(task, thread).start())
        .join();
  }

  @Test
  void eventLoopIsReportedOnceAndWorkerIsNot() {
    try (CapturedLog log = new CapturedLog()) {
      assertThat(lockOn("vert.x-worker-thread-0")).isEqualTo("done");
      assertThat(log.lines("WARN")).isEmpty();

      assertThat(lockOn("vert.x-eventloop-thread-0")).isEqualTo("done");
      assertThat(lockOn("vert.x-eventloop-thread-1")).isEqualTo("done");

      assertThat(log.lines("WARN"))
          .singleElement()
          .asString()
          .contains("[order:42]", "vert.x-eventloop-thread-0", "worker thread");
    } finally {
      locker.close().block();
    }
  }
}
