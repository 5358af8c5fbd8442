// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.Disposable;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Application code runs on {@code publishOn}, never on the store's or the timer's thread. */
@Timeout(60)
class CallbackThreadsTest {

  private static final Duration TTL = Duration.ofSeconds(30);

  private static final Scheduler CALLBACKS = Schedulers.newBoundedElastic(4, 1_000, "users");

  private static final Scheduler EVENT_LOOP = Schedulers.newSingle("wire");

  /** Timer tasks run on the test's thread, when it advances the time. */
  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  private final InMemoryLockStore memory = InMemoryLockStore.create(time);
  private final LockStore store = new EventLoopStore(memory, EVENT_LOOP);

  /** The thread on which each event occurred. */
  private final Map<String, String> threadByEvent = new ConcurrentHashMap<>();

  private final ReactiveLocker locker =
      ReactiveLocker.builder(store)
          .publishOn(CALLBACKS)
          .timer(time)
          .observer(threadRecordingObserver())
          .build();

  @AfterEach
  void close() {
    advanceUntilDone(locker.close());
  }

  private void advanceUntilDone(Mono<?> operation) {
    CompletableFuture<?> result = operation.toFuture();
    await()
        .pollInSameThread()
        .pollInterval(Duration.ofMillis(1))
        .until(
            () -> {
              time.advanceTimeBy(Duration.ofSeconds(1));
              return result.isDone();
            });
    result.join();
  }

  @AfterAll
  static void disposeSchedulers() {
    CALLBACKS.dispose();

    EVENT_LOOP.dispose();
  }

  private void recordThread(String event) {
    threadByEvent.put(event, Thread.currentThread().getName());
  }

  private void assertOnCallbackThreads(String... events) {
    for (String event : events) {
      await().untilAsserted(() -> assertThat(threadByEvent).containsKey(event));
      assertThat(threadByEvent.get(event)).as(event).startsWith("users");
    }
  }

  @Test
  void signalsAreDeliveredIfPublishOnSchedulerThrows() {
    Scheduler throwing =
        new Scheduler() {
          @Override
          public Disposable schedule(Runnable task) {
            throw new IllegalStateException("by test");
          }

          @Override
          public Worker createWorker() {
            throw new IllegalStateException("by test");
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(InMemoryLockStore.create()).publishOn(throwing).build();

    assertThat(locker.withLock("a", TTL, lock -> Mono.just(1)).block(TTL)).isEqualTo(1);
    locker.close().block(TTL);
  }

  @Test
  void grantsRefusalsAndRepliesArriveOnPublishOn() {
    Lock lock = locker.acquire("a", TTL).doOnNext(any -> recordThread("grant")).block();
    locker.tryAcquire("a", TTL).doOnTerminate(() -> recordThread("empty")).block();
    locker
        .acquire("a", LockOptions.of(TTL).waitAtMost(Duration.ZERO))
        .doOnError(any -> recordThread("refusal"))
        .onErrorComplete()
        .block();
    locker
        .acquire("a", LockOptions.of(TTL).waitAtMost(Duration.ofMillis(20)))
        .doOnError(any -> recordThread("end of waiting"))
        .onErrorComplete()
        .subscribe();
    assertOnCallbackThreads("observer waiting");
    time.advanceTimeBy(Duration.ofMillis(20));
    lock.ttl().doOnNext(any -> recordThread("ttl")).block();
    lock.extend(TTL).doOnTerminate(() -> recordThread("extend")).block();
    locker.inspect("a").doOnNext(any -> recordThread("inspect")).block();
    lock.release().doOnNext(any -> recordThread("release")).block();
    lock.release().doOnNext(any -> recordThread("repeated release")).block();
    lock.extend(TTL).doOnError(any -> recordThread("lost")).onErrorComplete().block();
    lock.ttl().doOnNext(any -> recordThread("ttl of a lost lock")).block();

    assertOnCallbackThreads(
        "grant",
        "empty",
        "refusal",
        "end of waiting",
        "ttl",
        "extend",
        "inspect",
        "release",
        "repeated release",
        "lost",
        "ttl of a lost lock",
        "observer acquired",
        "observer waiting",
        "observer notAcquired",
        "observer released");
  }

  @Test
  void bodyAndItsResultRunOnPublishOn() {
    locker
        .withLock("a", TTL, Mono.fromRunnable(() -> recordThread("body")).thenReturn(1))
        .doOnNext(any -> recordThread("value"))
        .block();
    locker
        .withLock("a", TTL, Mono.error(new Exception("own")))
        .doOnError(any -> recordThread("error"))
        .onErrorComplete()
        .block();

    assertOnCallbackThreads("body", "value", "error");
  }

  @Test
  void bodyIsCancelledOnPublishOn() {
    CountDownLatch begun = new CountDownLatch(1);
    Disposable scope =
        locker
            .withLock(
                "a",
                TTL,
                Mono.never()
                    .doOnSubscribe(any -> begun.countDown())
                    .doOnCancel(() -> recordThread("cancel")))
            .subscribe();
    awaitLatch(begun);

    scope.dispose();

    assertOnCallbackThreads("cancel");
  }

  @Test
  void remainderOfFinishOnCancelBodyIsRequestedOnPublishOn() {
    CountDownLatch begun = new CountDownLatch(1);
    Disposable scope =
        locker
            .withLockMany(
                "a",
                LockOptions.of(TTL).finishOnCancel(true),
                lock ->
                    Flux.never()
                        .doOnRequest(n -> recordThread(n == 1 ? "first demand" : "rest"))
                        .doOnRequest(any -> begun.countDown()))
            .subscribeWith(
                new BaseSubscriber<>() {
                  @Override
                  protected void hookOnSubscribe(Subscription subscription) {
                    request(1);
                  }
                });
    awaitLatch(begun);

    scope.dispose();

    assertOnCallbackThreads("first demand", "rest");
  }

  @Test
  void lossAndBodyCancellationArriveOnPublishOn() {
    CountDownLatch begun = new CountDownLatch(1);
    Mono<Object> scope =
        locker
            .withLock(
                "a",
                TTL,
                Mono.never()
                    .doOnSubscribe(any -> begun.countDown())
                    .doOnCancel(() -> recordThread("cancel")))
            .doOnError(any -> recordThread("loss"))
            .onErrorComplete();
    scope.subscribe();
    awaitLatch(begun);

    memory.forceRelease("a").block();
    time.advanceTimeBy(TTL.dividedBy(3));

    assertOnCallbackThreads("cancel", "loss", "observer lost");
  }

  @Test
  void lossAtDeadlineArrivesOnPublishOn() {
    Lock lock = locker.acquire("a", LockOptions.of(TTL).autoRefresh(false)).block();

    advanceUntilDone(lock.keepAlive().doOnError(any -> recordThread("loss")).onErrorComplete());

    assertOnCallbackThreads("loss", "observer lost");
  }

  @Test
  void closeSignalsArriveOnPublishOn() {
    CountDownLatch begun = new CountDownLatch(1);
    locker
        .withLock(
            "a",
            TTL,
            Mono.never()
                .doOnSubscribe(any -> begun.countDown())
                .doOnCancel(() -> recordThread("cancel")))
        .doOnError(any -> recordThread("closed"))
        .onErrorComplete()
        .subscribe();
    awaitLatch(begun);

    locker.close().doOnTerminate(() -> recordThread("close")).block();

    assertOnCallbackThreads("cancel", "closed", "close");
  }

  @Test
  void blockingBodyDoesNotDelayRefreshOfOtherLock() {
    Lock other = locker.acquire("other", TTL).block();
    Disposable keeping = other.keepAlive().subscribe(any -> {}, e -> recordThread("lost"));
    CountDownLatch end = new CountDownLatch(1);
    CountDownLatch begun = new CountDownLatch(1);
    locker
        .withLock(
            "a",
            Duration.ofHours(1),
            Mono.fromRunnable(
                () -> {
                  begun.countDown();
                  awaitLatch(end);
                }))
        .subscribe(any -> {}, e -> {});
    awaitLatch(begun);

    for (int second = 0; second < 2 * TTL.toSeconds(); second++) {
      time.advanceTimeBy(Duration.ofSeconds(1));
      Mono.just("responses processed").publishOn(EVENT_LOOP).block();
    }
    end.countDown();

    assertThat(other.isValid()).isTrue();
    assertThat(threadByEvent).doesNotContainKey("lost");
    keeping.dispose();
  }

  @RepeatedTest(20)
  void concurrentLossAndElementAreSerialized() {
    CountDownLatch ended = new CountDownLatch(1);
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger violations = new AtomicInteger();
    AtomicInteger ends = new AtomicInteger();
    CountDownLatch flowing = new CountDownLatch(1);
    Flux<Integer> body =
        Flux.<Integer>generate(sink -> sink.next(1)).subscribeOn(Schedulers.boundedElastic());
    locker
        .withLockMany("a", LockOptions.of(TTL), lock -> body)
        .subscribe(
            new CoreSubscriber<Integer>() {
              @Override
              public void onSubscribe(Subscription subscription) {
                subscription.request(Long.MAX_VALUE);
              }

              @Override
              public void onNext(Integer value) {
                signal(0);
                flowing.countDown();
              }

              @Override
              public void onError(Throwable e) {
                signal(1);

                ended.countDown();
              }

              @Override
              public void onComplete() {
                signal(1);
              }

              private void signal(int end) {
                if (inside.getAndIncrement() > 0 || ends.get() > 0) {
                  violations.incrementAndGet();
                }
                ends.addAndGet(end);
                inside.decrementAndGet();
              }
            });
    awaitLatch(flowing);

    memory.forceRelease("a").block();

    time.advanceTimeBy(TTL.dividedBy(3));
    awaitLatch(ended);
    assertThat(violations).hasValue(0);
    assertThat(ends).hasValue(1);
  }

  @RepeatedTest(20)
  void concurrentReleasesAllReturnTrue() {
    Lock lock = locker.acquire("a", TTL).block();

    var outcomes =
        Flux.range(0, 8)
            .flatMap(any -> lock.release().subscribeOn(Schedulers.parallel()))
            .collectList()
            .block();

    assertThat(outcomes).hasSize(8).containsOnly(true);
  }

  private static void awaitLatch(CountDownLatch latch) {
    try {
      assertThat(latch.await(20, TimeUnit.SECONDS)).isTrue();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns an observer that records the thread of every event. */
  private LockObserver threadRecordingObserver() {
    return (LockObserver)
        Proxy.newProxyInstance(
            LockObserver.class.getClassLoader(),
            new Class<?>[] {LockObserver.class},
            (proxy, method, arguments) -> {
              recordThread("observer " + method.getName());
              return null;
            });
  }

  /** A store that replies on its own thread. */
  private static final class EventLoopStore extends DelegatingLockStore {

    private final Scheduler eventLoop;

    EventLoopStore(LockStore store, Scheduler eventLoop) {
      super(store);
      this.eventLoop = eventLoop;
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      return store.acquire(request).publishOn(eventLoop);
    }

    @Override
    public Mono<Boolean> extend(ExtendRequest request) {
      return store.extend(request).publishOn(eventLoop);
    }

    @Override
    public Mono<Boolean> release(ReleaseRequest request) {
      return store.release(request).publishOn(eventLoop);
    }

    @Override
    public Mono<Duration> remaining(LockKeys keys, String token) {
      return store.remaining(keys, token).publishOn(eventLoop);
    }

    @Override
    public Mono<Holder> inspect(String key) {
      return store.inspect(key).publishOn(eventLoop);
    }

    @Override
    public Mono<Boolean> forceRelease(String key) {
      return store.forceRelease(key).publishOn(eventLoop);
    }

    @Override
    public Mono<Void> close() {
      return store.close().publishOn(eventLoop);
    }
  }
}
