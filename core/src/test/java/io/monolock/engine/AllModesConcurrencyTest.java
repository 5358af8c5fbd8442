// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.retry.Retry;

/**
 * Seeded random calls in all lock modes, from several threads and through two lockers.
 *
 * <p>The store's clock stands still. A leaked key or an orphaned entry in the store's queue
 * therefore never expires, and fails the test however slow the machine is.
 */
class AllModesConcurrencyTest {

  private static final List<String> KEYS = List.of("a", "b", "c");
  private static final int THREADS = 4;
  private static final int CALLS_PER_THREAD = 12;
  private static final int PERMITS = 2;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofHours(1))
          .waitAtMost(Duration.ofHours(1))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(10)));
  private static final List<LockOptions> MODES =
      List.of(
          OPTIONS,
          OPTIONS.fenced(true),
          OPTIONS.fair(true),
          OPTIONS.shared(true),
          OPTIONS.permits(PERMITS));

  private final Scheduler timer = Schedulers.newSingle("timer");
  private final Scheduler threads = Schedulers.newParallel("caller", THREADS);
  private final InMemoryLockStore memory = InMemoryLockStore.create(VirtualTimeScheduler.create());
  private final List<Lock> holders = new ArrayList<>();
  private final Queue<String> conflicts = new ConcurrentLinkedQueue<>();
  private final AtomicInteger grants = new AtomicInteger();

  @AfterEach
  void stopThreads() {
    timer.dispose();
    threads.dispose();
  }

  @Test
  void locksAreMutuallyExclusiveAndLeakNothing() {
    IntStream.range(0, 12).forEach(this::runRound);
  }

  @Test
  @Tag("thorough")
  void locksAreMutuallyExclusiveAndLeakNothingForMoreSeeds() {
    IntStream.range(12, 300).forEach(this::runRound);
  }

  private void runRound(int seed) {
    SplittableRandom random = new SplittableRandom(seed);
    ScriptedStore store = new ScriptedStore(memory);
    for (ScriptedStore.StoreOperation operation : ScriptedStore.StoreOperation.values()) {
      if (random.nextBoolean()) {
        store.always(operation, ScriptedStore.repliesOn(threads));
      }
    }
    List<ForeignCallDetector> detectors =
        List.of(new ForeignCallDetector(), new ForeignCallDetector());
    List<StoreLocker> lockers =
        List.of(
            detectors.get(0).build(store, timer, threads),
            detectors.get(1).build(memory, timer, threads));
    // Every other round uses a single mode, which makes handoffs and transfers frequent.
    List<LockOptions> modes = seed % 2 == 0 ? MODES : List.of(pick(MODES, random));
    List<Mono<Void>> callers = new ArrayList<>();
    for (int i = 0; i < THREADS; i++) {
      List<Mono<?>> calls =
          Stream.<Mono<?>>generate(
                  () -> randomCall(pick(lockers, random), pick(modes, random), random))
              .limit(CALLS_PER_THREAD)
              .toList();
      callers.add(Flux.fromIterable(calls).flatMap(call -> call, 3).then().subscribeOn(threads));
    }

    Mono.when(callers)
        .timeout(TIMEOUT, Mono.error(() -> new AssertionError("stalled with seed " + seed)))
        .block();

    await("cleanup with seed " + seed)
        .pollInterval(Duration.ofMillis(1))
        .atMost(TIMEOUT)
        .until(() -> lockers.stream().allMatch(AllModesConcurrencyTest::isIdle));
    assertThat(conflicts).as("conflicts with seed %d", seed).isEmpty();
    assertThat(grants.getAndSet(0)).isPositive();
    detectors.forEach(detector -> assertThat(detector.violations()).isEmpty());
    assertNoHolderOrQueueEntry(seed);
  }

  private Mono<?> randomCall(ReactiveLocker locker, LockOptions mode, SplittableRandom random) {
    List<String> keys =
        random.nextInt(3) > 0 ? List.of("a") : List.of(pick(KEYS, random), pick(KEYS, random));
    Mono<?> work =
        random.nextBoolean()
            ? Mono.empty()
            : Mono.delay(Duration.ofNanos(random.nextInt(500_000)), threads);
    Function<Lock, Mono<Void>> body =
        lock -> Mono.fromRunnable(() -> enter(lock)).then(work).then();
    Duration shortDelay = Duration.ofNanos(random.nextInt(3_000_000));
    return switch (random.nextInt(8)) {
      case 0 -> locker.tryWithLock(keys, mode, body);
      case 1 -> locker.withLock(keys, mode, body).take(shortDelay, threads);
      case 2 ->
          locker
              .withLock(keys, mode.waitAtMost(shortDelay), body)
              .onErrorComplete(LockException.class);
      case 3 -> locker.withLock(keys, mode.token("%022x".formatted(random.nextLong())), body);
      case 4 ->
          locker
              .acquire(keys, mode)
              .flatMap(lock -> body.apply(lock).then(lock.extend(mode.ttl())).then(lock.release()));
      default -> locker.withLock(keys, mode, body);
    };
  }

  /** Locks never become valid again, so all that pass the filter were valid at the same time. */
  private synchronized void enter(Lock lock) {
    grants.incrementAndGet();
    holders.add(lock);
    holders.removeIf(holder -> !holder.isValid());
    for (String key : lock.keys()) {
      List<LockMode> modes =
          holders.stream().filter(holder -> holder.keys().contains(key)).map(Lock::mode).toList();
      if ((modes.size() > 1 && modes.contains(LockMode.EXCLUSIVE))
          || Collections.frequency(modes, LockMode.of(OPTIONS.permits(PERMITS))) > PERMITS) {
        conflicts.add(key + ": " + modes);
      }
    }
  }

  /** A fair attempt without a place in the queue is refused if there is any holder or entry. */
  private void assertNoHolderOrQueueEntry(int seed) {
    LockStore fair = memory.in(new Mode(1, true));
    LockKeys all = LockKeys.of(KEYS);
    String token = "t".repeat(22);
    assertThat(fair.acquire(new AcquireRequest(all, token, "", OPTIONS.ttl(), false)).block())
        .as("fair attempt after seed %d", seed)
        .isInstanceOf(Grant.Granted.class);
    assertThat(fair.release(new ReleaseRequest(all, token, Duration.ZERO)).block()).isTrue();
  }

  private static boolean isIdle(StoreLocker locker) {
    return locker
        .engine()
        .lock()
        .call(() -> locker.queues().size() == 0 && locker.queues().leases().size() == 0);
  }

  private static <T> T pick(List<T> values, SplittableRandom random) {
    return values.get(random.nextInt(values.size()));
  }
}
