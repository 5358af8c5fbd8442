// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Gives each caller of a blocking lock a thread of its own. */
final class BlockingContender implements Contender {

  private final Map<Long, ExecutorService> threads = new ConcurrentHashMap<>();
  private final Contender client;
  private final BiConsumer<String, Runnable> runLocked;

  BlockingContender(Contender client, BiConsumer<String, Runnable> runLocked) {
    this.client = client;
    this.runLocked = runLocked;
  }

  @Override
  public MethodCaller caller(List<String> keys, long owner) {
    String key = MethodCaller.onlyKey(keys);
    Scheduler thread =
        Schedulers.fromExecutor(
            threads.computeIfAbsent(owner, any -> Executors.newSingleThreadExecutor()));
    return work -> Mono.fromRunnable(() -> runLocked.accept(key, work)).subscribeOn(thread);
  }

  @Override
  public void close() {
    threads.values().forEach(ExecutorService::shutdown);
    client.close();
  }
}
