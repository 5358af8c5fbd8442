// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.test.CommandRecorder;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.retry.Retry;

/** Edge cases of Reactor: fatal errors, failed releases, contexts and disposed schedulers. */
@Tag("thorough")
class ReactorSemanticsTest extends LockerBehindProxy {

  ReactorSemanticsTest(RedisServer server) {
    super(server);
  }

  static Stream<Function<Lock, Mono<Object>>> fatalBodies() {
    return Stream.of(
        lock -> {
          throw new NoClassDefFoundError("fatal");
        },
        lock ->
            Mono.fromCallable(
                () -> {
                  throw new NoClassDefFoundError("fatal");
                }),
        lock ->
            Mono.just(1)
                .map(
                    any -> {
                      throw new NoClassDefFoundError("fatal");
                    }));
  }

  @ParameterizedTest
  @MethodSource("fatalBodies")
  void fatalBodyErrorIsPropagatedAndReleasesLock(Function<Lock, Mono<Object>> body) {
    assertThatThrownBy(() -> locker.withLock("key", OPTIONS, body).block(LIMIT))
        .satisfies(e -> assertThat(Stream.of(e, e.getCause())).anyMatch(this::isFatal));
    awaitFree("key", SOON);
  }

  private boolean isFatal(Throwable e) {
    return e instanceof NoClassDefFoundError;
  }

  @Test
  void lockEndsAtMaxHoldAfterFatalErrorOnOtherThread() {
    Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();

    assertEndsAtMaxHold(
        Mono.delay(Duration.ofMillis(10), Schedulers.single())
            .map(
                any -> {
                  throw new NoClassDefFoundError("fatal");
                }));

    assertThat(Thread.getDefaultUncaughtExceptionHandler()).isSameAs(before);
  }

  @Test
  void releaseWithoutReplyDelaysResultOnlyBriefly() {
    Mono<String> result =
        locker.withLock(
            "key",
            OPTIONS,
            lock ->
                Mono.fromCallable(
                        () -> {
                          proxy.dropReplies(true);
                          return "RESULT";
                        })
                    .subscribeOn(Schedulers.boundedElastic()));
    long before = System.nanoTime();
    assertThat(result.block(LIMIT)).isEqualTo("RESULT");
    assertThat(Duration.ofNanos(System.nanoTime() - before)).isLessThan(Duration.ofSeconds(5));
  }

  @Test
  void bodyErrorIsPropagatedIfReleaseCannotConnect() {
    IllegalStateException bodyError = new IllegalStateException("own");
    Mono<Object> result =
        locker.withLock(
            "key",
            OPTIONS,
            lock ->
                Mono.fromCallable(
                        () -> {
                          proxy.refuse();
                          proxy.cut();
                          throw bodyError;
                        })
                    .subscribeOn(Schedulers.boundedElastic()));
    assertThatThrownBy(() -> result.block(LIMIT)).isSameAs(bodyError);
    proxy.accept();
    awaitFree("key", SOON);
  }

  @Test
  void retrySpecDeterminesNumberOfAttempts() {
    server.command("SET", "key", "token-of-another-cli-1", "PX", "60000");
    AtomicInteger retries = new AtomicInteger();
    LockOptions fourAttempts =
        OPTIONS.retry(
            // long enough for the reply to the attempt that enables wake-ups
            Retry.fixedDelay(3, Duration.ofMillis(300))
                .doBeforeRetry(signal -> retries.incrementAndGet()));
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      assertThatThrownBy(() -> locker.acquire("key", fourAttempts).block(LIMIT))
          .isInstanceOfSatisfying(
              LockNotAcquiredException.class, e -> assertThat(e.attempts()).isEqualTo(4));
      // One extra attempt enables wake-ups.
      assertThat(recorder.commands("evalsha"))
          .filteredOn(command -> command.words().contains("key"))
          .hasSizeBetween(4, 5);
      assertThat(retries).hasValue(3);
    }
  }

  @Test
  void invalidRetrySpecFailsAndLeavesNoKey() {
    server.command("SET", "key", "token-of-another-cli-1", "PX", "60000");
    LockOptions contradictory =
        OPTIONS.retry(
            Retry.backoff(5, Duration.ofMillis(100)).maxBackoff(Duration.ofMillis(10)).jitter(0.5));
    assertThatThrownBy(() -> locker.acquire(List.of("key", "other"), contradictory).block(LIMIT))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(isFree("other")).isTrue();
  }

  @Test
  void storeCallsSeeSubscriberContextOnEveryExitPath() {
    ContextRecordingStore store = new ContextRecordingStore(store());
    ReactiveLocker traced = buildLocker(ReactiveLocker.builder(store));
    try {
      Context context = Context.of("trace", "42");
      traced
          .withLock(
              "value",
              OPTIONS,
              lock -> store.awaitCall("extend [value] 42").doFirst(this::skipToRefresh))
          .contextWrite(context)
          .block(LIMIT);
      assertThatThrownBy(
              () ->
                  traced
                      .withLock("error", OPTIONS, lock -> Mono.error(new IllegalStateException()))
                      .contextWrite(context)
                      .block(LIMIT))
          .isInstanceOf(IllegalStateException.class);
      CompletableFuture<Object> running = new CompletableFuture<>();
      var cancelled =
          traced
              .withLock(
                  "cancel",
                  OPTIONS,
                  lock -> Mono.never().doOnSubscribe(any -> running.complete(any)))
              .contextWrite(context)
              .subscribe();
      running.join();
      cancelled.dispose();
      awaitNoKeys(SOON);
    } finally {
      traced.close().block(LIMIT);
    }
    assertThat(store.calls)
        .contains(
            "acquire [value] 42",
            "extend [value] 42",
            "release [value] 42",
            "release [error] 42",
            "release [cancel] 42")
        .allMatch(call -> call.endsWith(" 42"));
  }

  /** A store that records the Reactor context of each call. */
  private static final class ContextRecordingStore extends DelegatingLockStore {

    private final Queue<String> calls = new ConcurrentLinkedQueue<>();

    ContextRecordingStore(LockStore store) {
      super(store);
    }

    /** Completes once this call has been recorded. */
    Mono<Void> awaitCall(String call) {
      return Flux.interval(Duration.ofMillis(10)).takeUntil(any -> calls.contains(call)).then();
    }

    private <T> Mono<T> recorded(String call, LockKeys keys, Mono<T> reply) {
      return Mono.deferContextual(
          context -> {
            calls.add(call + " " + keys.asSet() + " " + context.getOrDefault("trace", "none"));
            return reply;
          });
    }

    @Override
    public Mono<Grant> acquire(AcquireRequest request) {
      return recorded("acquire", request.keys(), store.acquire(request));
    }

    @Override
    public Mono<Boolean> extend(ExtendRequest request) {
      return recorded("extend", request.keys(), store.extend(request));
    }

    @Override
    public Mono<Boolean> release(ReleaseRequest request) {
      return recorded("release", request.keys(), store.release(request));
    }

    @Override
    public Mono<Duration> remaining(LockKeys keys, String token) {
      return recorded("remaining", keys, store.remaining(keys, token));
    }
  }

  @Test
  void callsTerminateAfterPublishOnSchedulerIsDisposed() {
    server.command("SET", "busy", "token-of-another-cli-1", "PX", "60000");
    Scheduler scheduler = Schedulers.newParallel("mortal", 1);
    ReactiveLocker affected = buildLocker(ReactiveLocker.builder(store()).publishOn(scheduler));
    try {

      CompletableFuture<Object> body =
          affected.withLock("key", OPTIONS, lock -> Mono.never()).toFuture();
      awaitTaken("key");
      CompletableFuture<Lock> waiter =
          affected.acquire("busy", OPTIONS.waitAtMost(SOON)).toFuture();
      Lock manual = affected.acquire("raw", OPTIONS).block(LIMIT);
      scheduler.dispose();

      server.command("SET", "key", "token-of-another-cli-1", "PX", "60000");
      skipToRefresh();

      assertThat(body)
          .failsWithin(SOON)
          .withThrowableThat()
          .withCauseInstanceOf(LockLostException.class);
      assertThat(waiter)
          .failsWithin(SOON)
          .withThrowableThat()
          .withCauseInstanceOf(LockNotAcquiredException.class);
      assertThat(manual.ttl().block(LIMIT)).isPositive();
      manual.extend(Duration.ofMinutes(2)).block(LIMIT);
      assertThat(releaseWithRetry(manual)).isTrue();
      assertThat(isFree("raw")).isTrue();
    } finally {
      affected.close().block(LIMIT);
    }
  }

  @Test
  void releaseAndCloseWorkAfterTimerIsDisposed() {
    Scheduler scheduler = Schedulers.newSingle("mortal-timer");
    ReactiveLocker affected = ReactiveLocker.builder(store()).timer(scheduler).build();
    Lock lock = affected.acquire("key", OPTIONS).block(LIMIT);
    scheduler.dispose();

    assertThat(releaseWithRetry(lock)).isTrue();
    assertThat(isFree("key")).isTrue();
    affected.close().block(LIMIT);
  }
}
