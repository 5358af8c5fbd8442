// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.Threads;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.redis.support.SharedTimer;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** A scheduler's thread keeps the context class loader of whichever thread has started it. */
@ExtendWith(RedisExtension.class)
class ContextClassLoaderTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final LockOptions OPTIONS = LockOptions.of(LIMIT).waitAtMost(LIMIT);
  private static final ClassLoader LIBRARY = ReactiveLocker.class.getClassLoader();
  private static final Mono<ClassLoader> CURRENT =
      Mono.fromSupplier(() -> Thread.currentThread().getContextClassLoader());

  private final ClassLoader application = newLoader();
  private final Scheduler newThreads = Schedulers.fromExecutor(task -> new Thread(task).start());

  private static ClassLoader newLoader() {
    return new ClassLoader(LIBRARY) {};
  }

  private static <T> T with(ClassLoader loader, Supplier<T> action) {
    Thread thread = Thread.currentThread();
    ClassLoader previous = thread.getContextClassLoader();
    thread.setContextClassLoader(loader);
    try {
      return action.get();
    } finally {
      thread.setContextClassLoader(previous);
    }
  }

  private static ReactiveLocker lockerOf(ClassLoader creator, Scheduler publishOn) {
    var builder = ReactiveLocker.builder(InMemoryLockStore.create()).publishOn(publishOn);
    return with(creator, builder::build);
  }

  /** The caller has another loader than the creator, and only the timer can end its wait. */
  private ClassLoader loaderOfTimer(ClassLoader creator) {
    ReactiveLocker locker = lockerOf(creator, newThreads);
    Mono<ClassLoader> timedOut =
        locker
            .acquire("key", OPTIONS)
            .then(locker.acquire("key", OPTIONS.waitAtMost(Duration.ofMillis(200))))
            .then(Mono.<ClassLoader>empty())
            .onErrorResume(LockException.class, timeout -> CURRENT);
    ClassLoader seen = with(newLoader(), () -> timedOut.block(LIMIT));
    locker.close().block(LIMIT);
    return seen;
  }

  @Test
  void timerHasLoaderOfLockersCreator() {
    assertThat(loaderOfTimer(application)).isSameAs(application);
  }

  /** In an executable jar, that applies to the threads of the common pool. */
  @Test
  void loaderThatCannotSeeTheLibraryIsReplaced() {
    assertThat(loaderOfTimer(LIBRARY.getParent())).isSameAs(LIBRARY);
    assertThat(loaderOfTimer(null)).isSameAs(LIBRARY);
  }

  @Test
  void fallbackThreadHasLoaderOfEachLockersCreator() {
    Scheduler disposed = Schedulers.newSingle("disposed");
    disposed.dispose();
    for (ClassLoader creator : List.of(application, newLoader())) {
      ReactiveLocker locker = lockerOf(creator, disposed);

      assertThat(locker.withLock("key", OPTIONS, CURRENT).block(LIMIT)).isSameAs(creator);
      locker.close().block(LIMIT);
    }
  }

  @Test
  void sharedTimerRunsEachTaskWithLoaderOfItsSubmitter() {
    Duration delay = Duration.ofMillis(1);
    Flux<ClassLoader> seen =
        Flux.merge(
            SharedTimer.delay(delay).then(CURRENT),
            Mono.delay(delay, SharedTimer.scheduler()).then(CURRENT),
            CURRENT.subscribeOn(SharedTimer.scheduler()),
            CURRENT.subscribeOn(Schedulers.fromExecutor(SharedTimer::execute)));

    for (ClassLoader submitter : List.of(application, newLoader(), LIBRARY)) {
      assertThat(with(submitter, () -> seen.collectList().block(LIMIT)))
          .hasSize(4)
          .containsOnly(submitter);
    }
  }

  @Test
  void loaderOfUndeployedApplicationIsCollected(RedisServer server) {
    // Starts the static threads of Reactor and Netty, as the container or another application has.
    Flux.range(0, Schedulers.DEFAULT_POOL_SIZE)
        .flatMap(any -> Mono.delay(Duration.ofMillis(1)))
        .blockLast(LIMIT);
    assertThat(lockOnce(server)).isSameAs(LIBRARY);

    ClassLoader deployed = newLoader();
    var undeployed = new WeakReference<>(deployed);
    Future<?> pending = with(deployed, () -> SharedTimer.schedule(Duration.ofHours(1), () -> {}));
    assertThat(with(deployed, () -> lockOnce(server))).isSameAs(deployed);
    deployed = null;

    awaitCollection(undeployed);
    SharedTimer.cancel(pending);
  }

  /** Stands for application code whose call creates a static thread. */
  public static final class FirstCaller implements Supplier<Thread> {
    @Override
    public Thread get() {
      return Threads.OF_LIBRARY.newThread("static", null);
    }
  }

  private static final class CopyingLoader extends ClassLoader {
    Class<?> copyOf(Class<?> type) throws IOException {
      try (InputStream file =
          LIBRARY.getResourceAsStream(type.getName().replace('.', '/') + ".class")) {
        byte[] code = file.readAllBytes();
        return defineClass(type.getName(), code, 0, code.length);
      }
    }
  }

  @Test
  void staticThreadDoesNotKeepClassesOfItsFirstCaller() throws Exception {
    Class<?> caller = new CopyingLoader().copyOf(FirstCaller.class);
    Thread thread = (Thread) ((Supplier<?>) caller.getConstructor().newInstance()).get();
    var undeployed = new WeakReference<>(caller.getClassLoader());
    caller = null;

    awaitCollection(undeployed);
    assertThat(thread.getContextClassLoader()).isSameAs(LIBRARY);
  }

  private static void awaitCollection(WeakReference<ClassLoader> loader) {
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              System.gc();
              return loader.refersTo(null);
            });
  }

  private ClassLoader lockOnce(RedisServer server) {
    RedisClient client = RedisClient.create(server.uri());
    ReactiveLocker locker =
        ReactiveLocker.builder(RedisLockStore.create(client)).publishOn(newThreads).build();
    try {
      return locker.withLock("key", OPTIONS, CURRENT).block(LIMIT);
    } finally {
      locker.close().block(LIMIT);
      client.shutdown(0, LIMIT.toSeconds(), TimeUnit.SECONDS);
    }
  }
}
