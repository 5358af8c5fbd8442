// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.test.ClientJvm;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledForJreRange;
import org.junit.jupiter.api.condition.JRE;

/** Runs in a JVM with a single carrier thread, where one pinned waiter or body stops all others. */
@EnabledForJreRange(min = JRE.JAVA_21)
public class VirtualThreadsTest {

  private static final int THREADS = 200;

  @Test
  void waitersAndBodiesDoNotPinTheirCarrier() {
    List<String> oneCarrier =
        List.of(
            "-Djdk.virtualThreadScheduler.parallelism=1",
            "-Djdk.virtualThreadScheduler.maxPoolSize=1");
    try (ClientJvm jvm = ClientJvm.start(oneCarrier, VirtualThreadsTest.class)) {
      assertThat(jvm.readLine(Duration.ofMinutes(1))).isEqualTo(THREADS + " bodies ran");
    }
  }

  public static void main(String[] args) throws Exception {
    BlockingLocker blocking = BlockingLocker.of(ReactiveLocker.create(InMemoryLockStore.create()));
    LockOptions options = LockOptions.of(Duration.ofMinutes(1)).waitAtMost(Duration.ofMinutes(5));
    CountDownLatch started = new CountDownLatch(THREADS);
    AtomicInteger ran = new AtomicInteger();
    Callable<Integer> call =
        () -> {
          started.countDown();
          Lock standard = blocking.asLock("stripe:" + started.getCount() % 10, options);
          standard.lock();
          try {
            return blocking.withLock(
                "a",
                options,
                lock -> {
                  started.await();
                  return ran.incrementAndGet();
                });
          } finally {
            standard.unlock();
          }
        };
    var executor =
        (ExecutorService) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
    for (Future<Integer> result : executor.invokeAll(Collections.nCopies(THREADS, call))) {
      result.get();
    }
    System.out.println(ran + " bodies ran");
  }
}
