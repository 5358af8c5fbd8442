// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.cluster.models.partitions.Partitions;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.resource.ClientResources;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import reactor.blockhound.BlockingOperationError;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.NonBlocking;
import reactor.core.scheduler.Schedulers;

/**
 * Checks that BlockHound is active. Without it, the other tests would not detect blocking calls.
 */
class BlockHoundSetupTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);

  @Test
  void blockingOnNonBlockingThreadIsReported() {
    Mono<Integer> blocking =
        Mono.fromCallable(
                () -> {
                  Thread.sleep(1);
                  return 1;
                })
            .subscribeOn(Schedulers.parallel());

    assertThatThrownBy(() -> blocking.block(LIMIT))
        .hasRootCauseInstanceOf(BlockingOperationError.class);
  }

  @Test
  void addingToExecutorQueueIsNotReported() {
    Queue<Integer> tasks = new LinkedBlockingQueue<>();
    Flux<Integer> added =
        Flux.range(0, 4)
            .flatMap(
                any ->
                    Flux.range(0, 200_000).subscribeOn(Schedulers.parallel()).doOnNext(tasks::add));

    assertThat(added.count().block(Duration.ofSeconds(30))).isEqualTo(800_000);
  }

  @Test
  void lettuceMayWaitForItsOwnMutex() throws Exception {
    Partitions partitions = new Partitions();

    // A method reference adds no frame of this class to the stack.
    assertThat(runWhileHeld(mutexOf(partitions), partitions::updateCache)).succeedsWithin(LIMIT);
  }

  @Test
  void waitingForLettuceMutexInMonolockCallIsReported() throws Exception {
    Partitions partitions = new Partitions();

    assertReported(runWhileHeld(mutexOf(partitions), () -> partitions.updateCache()));
  }

  @Test
  void waitingForOtherMutexInLettuceCallbackIsReported() {
    Lock mutex = new ReentrantLock();
    var command = new AsyncCommand<>(new Command<>(CommandType.PING, null));
    var callback = command.thenRun(mutex::lock);

    assertThat(runWhileHeld(mutex, command::complete)).succeedsWithin(LIMIT);
    assertReported(callback);
  }

  @Test
  void lettuceMayWaitForMutexOfItsBoundedRequestQueue() throws Exception {
    assertMayWaitForQueue("disconnectedBuffer", BoundedEndpoint::ping);
  }

  @Test
  void lettuceMayWaitInInheritedMethodOfItsBoundedRequestQueue() throws Exception {
    assertMayWaitForQueue("commandBuffer", BoundedEndpoint::addPingToBuffer);
  }

  private static void assertMayWaitForQueue(String queue, Consumer<BoundedEndpoint> write)
      throws Exception {
    ClientResources resources = ClientResources.create();
    try {
      BoundedEndpoint endpoint = new BoundedEndpoint(resources);
      write.accept(endpoint);
      Field field = DefaultEndpoint.class.getDeclaredField(queue);
      field.setAccessible(true);
      FutureTask<?> task = new FutureTask<>(() -> write.accept(endpoint), null);

      // The queue holds its mutex while it visits its one element.
      ((Queue<?>) field.get(endpoint)).forEach(command -> runUntilWaiting(task));

      assertThat(task).succeedsWithin(LIMIT);
    } finally {
      resources.shutdown().get();
    }
  }

  private static void assertReported(Future<?> task) {
    assertThatThrownBy(() -> task.get(LIMIT.toSeconds(), TimeUnit.SECONDS))
        .hasRootCauseInstanceOf(BlockingOperationError.class);
  }

  private static Lock mutexOf(Partitions partitions) throws ReflectiveOperationException {
    Field field = Partitions.class.getDeclaredField("lock");
    field.setAccessible(true);
    return (Lock) field.get(partitions);
  }

  /** Holds the mutex until the action, on a non-blocking thread, waits for it or ends. */
  private static Future<?> runWhileHeld(Lock mutex, Runnable action) {
    FutureTask<?> task = new FutureTask<>(action, null);
    mutex.lock();
    try {
      runUntilWaiting(task);
    } finally {
      mutex.unlock();
    }
    return task;
  }

  private static void runUntilWaiting(FutureTask<?> task) {
    Thread thread = new NonBlockingThread(task);
    thread.start();
    await().until(() -> task.isDone() || thread.getState() == Thread.State.WAITING);
  }

  private static final class BoundedEndpoint extends DefaultEndpoint {
    BoundedEndpoint(ClientResources resources) {
      super(ClientOptions.builder().requestQueueSize(10).build(), resources);
    }

    void ping() {
      write(new Command<>(CommandType.PING, null));
    }

    /** Skips the size check of a write, which would be the first to wait for the mutex. */
    void addPingToBuffer() {
      writeToBuffer(new Command<>(CommandType.PING, null));
    }
  }

  private static final class NonBlockingThread extends Thread implements NonBlocking {
    NonBlockingThread(Runnable task) {
      super(task);
    }
  }
}
