// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.engine.runtime.BatchingDispatcher;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.redis.Lockers;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Checks on which threads, and when, signals are delivered. Uses real threads. */
@Timeout(60)
class SignalDeliveryTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ofSeconds(20));
  private static final Duration SOON = Duration.ofSeconds(20);
  private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();

  @RegisterExtension final Lockers lockers = new Lockers();

  private final Scheduler eventLoop = Schedulers.newSingle("event-loop");
  private final Scheduler timer = Schedulers.newSingle("timer");
  private final InMemoryLockStore memory = InMemoryLockStore.create();
  private final ScriptedStore store = new ScriptedStore(memory);
  private final Collection<String> threads = new ConcurrentLinkedQueue<>();

  @AfterEach
  void stop() {
    eventLoop.dispose();
    timer.dispose();
    Schedulers.resetOnScheduleHook("user");
  }

  private void replyOnEventLoop() {
    for (StoreOperation call : StoreOperation.values()) {
      store.always(call, ScriptedStore.repliesOn(eventLoop));
    }
  }

  private void recordThread() {
    threads.add(Thread.currentThread().getName());
  }

  /** Spins until the flag is set. */
  private static long spinUntil(AtomicBoolean end) {
    long steps = 0;
    while (!end.get()) {
      steps++;
    }
    return steps;
  }

  /** Waits for this duration on the locker's timer, and then for the event loop's pending tasks. */
  private void waitOnTimer(Duration time) {
    Mono.delay(time, timer).block(time.plus(SOON));
    Mono.fromRunnable(() -> {}).subscribeOn(eventLoop).block(SOON);
  }

  /** A scheduler with two threads that can be saturated, so that it rejects tasks until resumed. */
  private static final class SaturatedScheduler implements AutoCloseable {
    final Scheduler scheduler =
        Schedulers.fromExecutorService(
            new ThreadPoolExecutor(
                2,
                2,
                0,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(4),
                task -> new Thread(task, "users")));
    private final AtomicInteger hanging = new AtomicInteger();
    private final CountDownLatch resumed = new CountDownLatch(1);

    /** Keeps submitting until both threads hang, because a task that starts frees a queue slot. */
    void fill() {
      await()
          .atMost(SOON)
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                boolean threadsHang = hanging.get() == 2;
                try {
                  scheduler.schedule(this::hang);
                  return false;
                } catch (RejectedExecutionException e) {
                  return threadsHang;
                }
              });
    }

    private void hang() {
      hanging.incrementAndGet();
      try {
        resumed.await(30, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** Blocks, or spins if the current thread must not block. */
    void hang(AtomicBoolean end) {
      if (Schedulers.isInNonBlockingThread()) {
        spinUntil(end);
      } else {
        hang();
      }
    }

    void resume() {
      resumed.countDown();
    }

    @Override
    public void close() {
      resume();
      scheduler.dispose();
    }
  }

  @Test
  void bodiesWaitUntilSaturatedSchedulerHasCapacity() {
    replyOnEventLoop();
    try (SaturatedScheduler callbacks = new SaturatedScheduler()) {
      ReactiveLocker locker =
          ReactiveLocker.builder(store).publishOn(callbacks.scheduler).timer(timer).build();
      callbacks.fill();
      for (int i = 0; i < 8; i++) {
        locker
            .withLock("a" + i, OPTIONS, lock -> Mono.fromRunnable(this::recordThread))
            .subscribe();
      }
      waitOnTimer(Duration.ofMillis(100));
      assertThat(threads).as("threads used while the scheduler was saturated").isEmpty();

      callbacks.resume();
      await().atMost(SOON).untilAsserted(() -> assertThat(threads).hasSize(8));
      assertThat(threads).allMatch(thread -> thread.startsWith("users"));
    }
  }

  @Test
  void intermittentRejectionsDelaySignalsOnlyBriefly() {
    AtomicInteger offered = new AtomicInteger();
    RejectedExecutionException full = new RejectedExecutionException("by test");
    full.setStackTrace(new StackTraceElement[0]); // Reactor logs every rejection
    Scheduler flaky =
        Schedulers.fromExecutor(
            task -> {
              if (offered.incrementAndGet() % 3 == 0) {
                throw full;
              }
              task.run();
            });
    VirtualLocker env = new VirtualLocker(builder -> builder.publishOn(flaky));
    AtomicInteger released = new AtomicInteger();

    Flux.range(0, 300)
        .flatMap(i -> env.locker.acquire("k" + i, OPTIONS).flatMap(Lock::release), 300)
        .subscribe(any -> released.incrementAndGet());
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(released).hasValue(300);
  }

  @Test
  void signalsAreDeliveredAfterPublishOnExecutorIsShutDown() {
    ExecutorService pool = Executors.newSingleThreadExecutor();
    Scheduler callbacks = Schedulers.fromExecutorService(pool);
    VirtualLocker env = new VirtualLocker(builder -> builder.publishOn(callbacks));
    pool.shutdown();
    CompletableFuture<Boolean> released =
        env.locker.acquire("a", OPTIONS).flatMap(Lock::release).toFuture();
    env.advanceTime(Duration.ofSeconds(11));

    assertThat(released).succeedsWithin(SOON).isEqualTo(true);
  }

  @Test
  void closeCompletesAfterPublishOnExecutorIsShutDown() {
    ExecutorService pool = Executors.newSingleThreadExecutor();
    ReactiveLocker locker =
        ReactiveLocker.builder(store).publishOn(Schedulers.fromExecutorService(pool)).build();
    pool.shutdown();

    assertThat(locker.close().toFuture()).succeedsWithin(SOON);
  }

  @Test
  void timeoutErrorsWaitUntilSaturatedSchedulerHasCapacity() {
    replyOnEventLoop();
    try (SaturatedScheduler callbacks = new SaturatedScheduler()) {
      ReactiveLocker locker =
          ReactiveLocker.builder(store).publishOn(callbacks.scheduler).timer(timer).build();
      locker.acquire("a", OPTIONS).block(SOON);
      callbacks.fill();
      for (int i = 0; i < 8; i++) {
        locker
            .acquire("a", OPTIONS.waitAtMost(Duration.ofMillis(200)))
            .subscribe(lock -> {}, e -> recordThread());
      }
      waitOnTimer(Duration.ofMillis(400));
      assertThat(threads).as("threads used while the scheduler was saturated").isEmpty();

      callbacks.resume();
      await().atMost(SOON).untilAsserted(() -> assertThat(threads).hasSize(8));
      assertThat(threads).allMatch(thread -> thread.startsWith("users"));
    }
  }

  @Test
  void lockIsRefreshedWhileBodiesBlockAllThreadsOfPublishOn() {
    AtomicBoolean end = new AtomicBoolean();
    try (SaturatedScheduler callbacks = new SaturatedScheduler()) {
      VirtualLocker env = new VirtualLocker(builder -> builder.publishOn(callbacks.scheduler));
      ReactiveLocker locker = env.locker;
      LockOptions options = LockOptions.of(Duration.ofSeconds(1));
      AtomicBoolean runs = new AtomicBoolean();
      locker
          .withLock("a", options, lock -> Mono.never().doOnSubscribe(any -> runs.set(true)))
          .subscribe(any -> {}, e -> {});
      await().atMost(SOON).untilTrue(runs);
      callbacks.fill();
      for (int i = 0; i < 8; i++) {
        locker
            .withLock("b" + i, OPTIONS, lock -> Mono.fromRunnable(() -> callbacks.hang(end)))
            .subscribe(any -> {}, e -> {});
      }
      env.advanceTime(Duration.ofSeconds(2));

      assertThat(env.memory.inspect("a").block(SOON)).as("holder after two TTLs").isNotNull();
    } finally {
      end.set(true);
    }
  }

  private String bodyThreadName(ReactiveLocker locker) {
    return locker
        .withLock("a", OPTIONS, lock -> Mono.fromCallable(() -> Thread.currentThread().getName()))
        .block(SOON);
  }

  @Test
  void bodiesStayOffEventLoopAfterSchedulersAreShutDown() {
    ReactiveLocker locker = ReactiveLocker.builder(store).timer(timer).build();
    Schedulers.shutdownNow();
    replyOnEventLoop();

    assertThat(bodyThreadName(locker)).doesNotStartWith("event-loop").doesNotStartWith("timer");
  }

  @Test
  void manySequentialBodiesRunAfterSchedulersAreShutDown() {
    ReactiveLocker locker = ReactiveLocker.builder(store).timer(timer).build();
    Schedulers.shutdownNow();
    AtomicInteger ran = new AtomicInteger();
    locker
        .withLock("a", OPTIONS, lock -> Mono.fromCallable(ran::incrementAndGet))
        .repeat(2_000)
        .blockLast(SOON.multipliedBy(4));

    assertThat(ran).hasValue(2_001);
  }

  @Test
  void bodiesStayOffEventLoopAfterVirtualTimeReset() {
    ReactiveLocker locker = ReactiveLocker.builder(store).timer(timer).build();
    VirtualTimeScheduler.getOrSet();
    VirtualTimeScheduler.reset();
    replyOnEventLoop();

    assertThat(bodyThreadName(locker)).doesNotStartWith("event-loop").doesNotStartWith("timer");
  }

  /** Occupies all threads of the default scheduler. */
  private static void keepAllThreadsBusyUntil(AtomicBoolean free) {
    AtomicInteger busy = new AtomicInteger();
    for (int i = 0; i < PROCESSORS; i++) {
      Schedulers.parallel()
          .schedule(
              () -> {
                busy.incrementAndGet();
                spinUntil(free);
              });
    }
    await().atMost(SOON).untilAsserted(() -> assertThat(busy).hasValue(PROCESSORS));
  }

  @Test
  void singlePendingSignalIsDeliveredAfterSchedulerShutdown() {
    ReactiveLocker locker = ReactiveLocker.create(store);
    AtomicBoolean free = new AtomicBoolean();
    keepAllThreadsBusyUntil(free);
    CompletableFuture<Lock> lone = locker.tryAcquire("a", OPTIONS).toFuture();
    Schedulers.shutdownNow();
    free.set(true);

    assertThat(lone).succeedsWithin(SOON);
    locker.close().block(SOON);
  }

  @Test
  void dispatcherAddsWorkerWhenSignalsAreSlow() {
    assumeTrue(PROCESSORS > 1, "one thread only");
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    BatchingDispatcher queue = new BatchingDispatcher(time, Runnable::run);
    AtomicBoolean free = new AtomicBoolean();
    AtomicInteger begun = new AtomicInteger();
    queue.execute(begun::incrementAndGet);
    for (int i = 0; i < 3; i++) {
      queue.execute(
          () -> {
            begun.incrementAndGet();
            spinUntil(free);
          });
    }
    await().atMost(SOON).untilAsserted(() -> assertThat(begun).hasValue(2));
    time.advanceTimeBy(Duration.ofMillis(2));

    await().atMost(SOON).untilAsserted(() -> assertThat(begun).hasValue(3));
    free.set(true);
    await().atMost(SOON).untilAsserted(() -> assertThat(begun).hasValue(4));
  }

  @Test
  void pendingAndLaterSignalsAreDeliveredAfterSchedulerShutdown() {
    ReactiveLocker locker = ReactiveLocker.create(store);
    AtomicBoolean free = new AtomicBoolean();
    keepAllThreadsBusyUntil(free);
    List<CompletableFuture<Lock>> waiting =
        IntStream.range(0, 4 * PROCESSORS)
            .mapToObj(i -> locker.tryAcquire("waiting" + i, OPTIONS).toFuture())
            .toList();
    Schedulers.shutdownNow();
    free.set(true);
    List<CompletableFuture<Lock>> later =
        IntStream.range(0, 4 * PROCESSORS)
            .mapToObj(i -> locker.tryAcquire("later" + i, OPTIONS).toFuture())
            .toList();

    await()
        .atMost(SOON)
        .untilAsserted(
            () -> {
              assertThat(waiting).as("in flight").allMatch(CompletableFuture::isDone);
              assertThat(later)
                  .as("started after the shutdown")
                  .allMatch(CompletableFuture::isDone);
            });
    locker.close().block(SOON);
  }

  @Test
  void manyWaitersAreServedOnImmediateSchedulerWithoutRecursion() {
    ReactiveLocker locker =
        lockers.build(ReactiveLocker.builder(store).publishOn(Schedulers.immediate()));
    Lock holder = locker.acquire("a", OPTIONS).block(SOON);
    AtomicInteger served = new AtomicInteger();
    for (int i = 0; i < 5_000; i++) {
      locker
          .withLock("a", OPTIONS, lock -> Mono.just(1))
          .subscribe(any -> served.incrementAndGet(), e -> {});
    }
    holder.release().subscribe();

    await().atMost(SOON.multipliedBy(2)).untilAsserted(() -> assertThat(served).hasValue(5_000));
  }

  @Test
  void busyBodyDoesNotFailAcquisitionsWithTimelyReplies() {
    // The busy body occupies the only callback thread.
    VirtualLocker env =
        new VirtualLocker(
            builder -> builder.commandTimeout(Duration.ofMillis(200)).publishOn(eventLoop));
    ReactiveLocker locker = env.locker;
    LockOptions options = OPTIONS.ttl(Duration.ofMillis(400));
    AtomicBoolean runs = new AtomicBoolean();
    AtomicBoolean end = new AtomicBoolean();
    locker
        .withLock(
            "a",
            OPTIONS,
            lock ->
                Mono.fromRunnable(
                    () -> {
                      runs.set(true);
                      spinUntil(end);
                    }))
        .subscribe();
    await().atMost(SOON).untilTrue(runs);
    Collection<Throwable> errors = new ConcurrentLinkedQueue<>();
    AtomicInteger released = new AtomicInteger();
    int keys = 8 * PROCESSORS;
    Flux.range(0, keys)
        .flatMap(
            i ->
                locker
                    .acquire("b" + i, options)
                    .flatMap(Lock::release)
                    .doOnError(errors::add)
                    .onErrorComplete(),
            keys)
        .subscribe(any -> released.incrementAndGet());
    env.advanceTime(Duration.ofSeconds(1));
    end.set(true);

    await().atMost(SOON).until(() -> released.get() + errors.size() == keys);
    assertThat(errors).as("errors of %s acquisitions", keys).isEmpty();
  }

  /** Returns a thread-local that a schedule hook propagates to scheduled tasks. */
  private static ThreadLocal<String> propagatedThreadLocal() {
    ThreadLocal<String> user = new ThreadLocal<>();
    Schedulers.onScheduleHook(
        "user",
        task -> {
          String subscriber = user.get();
          return () -> {
            String before = user.get();
            user.set(subscriber);
            try {
              task.run();
            } finally {
              user.set(before);
            }
          };
        });
    return user;
  }

  @Test
  void bodySeesThreadLocalsOfItsSubscriber() throws InterruptedException {
    ThreadLocal<String> user = propagatedThreadLocal();
    ReactiveLocker locker = lockers.build(ReactiveLocker.builder(store));
    Collection<String> seen = new ConcurrentLinkedQueue<>();
    List<Thread> subscribers =
        IntStream.range(0, 4)
            .mapToObj(
                number ->
                    new Thread(
                        () -> {
                          String name = "user" + number;
                          user.set(name);
                          for (int i = 0; i < 500; i++) {
                            locker
                                .withLock(
                                    name + "-" + i,
                                    OPTIONS,
                                    lock ->
                                        Mono.fromRunnable(
                                            () -> seen.add(name + " saw " + user.get())))
                                .subscribe();
                          }
                        }))
            .toList();
    subscribers.forEach(Thread::start);
    for (Thread subscriber : subscribers) {
      subscriber.join();
    }

    await().atMost(SOON).untilAsserted(() -> assertThat(seen).hasSize(2_000));
    assertThat(seen)
        .containsOnly("user0 saw user0", "user1 saw user1", "user2 saw user2", "user3 saw user3");
  }

  @Test
  void bodyThatWaitedSeesThreadLocalsOfItsSubscriber() {
    ThreadLocal<String> user = propagatedThreadLocal();
    ReactiveLocker locker = lockers.build(ReactiveLocker.builder(store));
    Collection<String> seen = new ConcurrentLinkedQueue<>();
    user.set("holder");
    Lock holder = locker.acquire("a", OPTIONS).block(SOON);
    for (String name : List.of("first", "second")) {
      user.set(name);
      locker
          .withLock("a", OPTIONS, Mono.fromRunnable(() -> seen.add(name + " saw " + user.get())))
          .subscribe();
    }
    user.set("holder");
    holder.release().subscribe();

    await()
        .atMost(SOON)
        .untilAsserted(
            () -> assertThat(seen).containsExactly("first saw first", "second saw second"));
  }

  @Test
  void terminationByOtherCallerSeesThreadLocalsOfSubscriber() {
    ThreadLocal<String> user = propagatedThreadLocal();
    ReactiveLocker locker = ReactiveLocker.create(store);
    Collection<String> seen = new ConcurrentLinkedQueue<>();
    Lock lock = locker.acquire("a", OPTIONS).block(SOON);
    user.set("holder");
    lock.whileHeld(Mono.never().doOnCancel(() -> seen.add("cancel by release: " + user.get())))
        .subscribe(any -> {}, e -> seen.add("loss: " + user.get()));
    locker
        .withLock("b", OPTIONS, Mono.never().doOnSubscribe(any -> seen.add("body: " + user.get())))
        .subscribe(any -> {}, e -> seen.add("closed: " + user.get()));
    await().atMost(SOON).until(() -> seen.contains("body: holder"));
    user.set("another");
    lock.release().block(SOON);
    locker.close().block(SOON);

    await()
        .atMost(SOON)
        .untilAsserted(
            () ->
                assertThat(seen)
                    .containsExactlyInAnyOrder(
                        "body: holder",
                        "cancel by release: holder",
                        "loss: holder",
                        "closed: holder"));
  }

  @Test
  void interruptFlagDoesNotLeakToNextSignal() {
    BatchingDispatcher queue = new BatchingDispatcher(VirtualTimeScheduler.create(), Runnable::run);
    AtomicBoolean bothQueued = new AtomicBoolean();
    CompletableFuture<Boolean> isInterrupted = new CompletableFuture<>();
    queue.execute(
        () -> {
          spinUntil(bothQueued);
          Thread.currentThread().interrupt();
        });
    queue.execute(() -> isInterrupted.complete(Thread.currentThread().isInterrupted()));
    bothQueued.set(true);

    assertThat(isInterrupted).succeedsWithin(SOON).isEqualTo(false);
  }

  @Test
  void signalPendingInDisposedSchedulerIsDeliveredWithNextSignal() {
    Scheduler callbacks = Schedulers.newSingle("users");
    ReactiveLocker locker = lockers.build(ReactiveLocker.builder(store).publishOn(callbacks));
    AtomicBoolean free = new AtomicBoolean();
    AtomicBoolean isBusy = new AtomicBoolean();
    callbacks.schedule(
        () -> {
          isBusy.set(true);
          spinUntil(free);
        });
    await().atMost(SOON).untilTrue(isBusy);
    CompletableFuture<Lock> waiting = locker.tryAcquire("a", OPTIONS).toFuture();
    callbacks.dispose();
    free.set(true);
    CompletableFuture<Lock> next = locker.tryAcquire("b", OPTIONS).toFuture();

    assertThat(next).succeedsWithin(SOON);
    assertThat(waiting).succeedsWithin(SOON);
  }
}
