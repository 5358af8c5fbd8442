// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.LockerBuilderCustomizer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** A lock from a locker lasts until its blocking transaction commits, or prevents that commit. */
class DirectLockTest extends JdbcTransactionFixture {

  private static final Duration HOUR = Duration.ofHours(1);

  /** The ways to take and release a lock that no transaction can keep. */
  enum Form {
    STANDARD_LOCK,
    HANDLE,
    OWN_BLOCKING_LOCKER,
    MONO,
    FLUX,
    STREAM,
    REACTIVE_HANDLE,
    HANDLE_FROM_FUTURE,
    HANDLE_FROM_OTHER_THREAD,
    BLOCKING_HANDLE_FROM_OTHER_THREAD
  }

  private final List<Integer> outcomes = new ArrayList<>();

  private void lockAndRelease(Form form, String key, LockOptions options) {
    switch (form) {
      case STANDARD_LOCK -> {
        java.util.concurrent.locks.Lock lock = blocking.asLock(key, options);
        assertThat(lock.tryLock()).isTrue();
        lock.unlock();
      }
      case HANDLE -> blocking.acquire(key, options).close();
      case OWN_BLOCKING_LOCKER -> BlockingLocker.of(locker).withLock(key, options, lock -> 1);
      case MONO -> locker.withLock(key, options, Mono.empty()).block();
      case FLUX -> locker.withLockMany(List.of(key), options, lock -> Flux.empty()).blockLast();
      case STREAM ->
          assertThat(locker.withLockMany(List.of(key), options, lock -> Flux.empty()).toStream())
              .isEmpty();
      case REACTIVE_HANDLE -> locker.acquire(key, options).block().release().block();
      case HANDLE_FROM_FUTURE ->
          locker.acquire(key, options).toFuture().join().release().toFuture().join();
      case HANDLE_FROM_OTHER_THREAD -> {
        Lock lock =
            Mono.defer(() -> locker.acquire(key, options))
                .subscribeOn(Schedulers.parallel())
                .block();
        service.inNewTransaction(NO_OP);
        lock.release().block();
      }
      case BLOCKING_HANDLE_FROM_OTHER_THREAD ->
          CompletableFuture.supplyAsync(() -> blocking.acquire(key, options)).join().close();
    }
  }

  private static void afterCompletion(IntConsumer callback) {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void afterCompletion(int status) {
            callback.accept(status);
          }
        });
  }

  private void run(Runnable work) {
    outcomes.clear();
    service.inTransaction(
        () -> {
          afterCompletion(outcomes::add);
          work.run();
        });
  }

  private void assertCommits(Runnable work) {
    run(work);
    assertThat(outcomes).containsExactly(TransactionSynchronization.STATUS_COMMITTED);
  }

  private void assertRollsBack(String key, Runnable work) {
    assertThatThrownBy(() -> run(work))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll(
            "inTransaction cannot commit", "[" + key + "]", "@Locked", "holdUntilCommit(false)");
    assertThat(outcomes).containsExactly(TransactionSynchronization.STATUS_ROLLED_BACK);
  }

  private VirtualTimeScheduler startInVirtualTime() {
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    LockerBuilderCustomizer clock =
        builder -> builder.timer(time).publishOn(Schedulers.immediate());
    start(
        context -> context.registerBean(LockerBuilderCustomizer.class, () -> clock),
        "monolock.store=memory");
    return time;
  }

  // withLock of the bean

  @Test
  void scopeOfTheBeanLastsUntilCommitAndIsReused() {
    assertCommits(
        () -> {
          blocking.withLock("a", lock -> 1);
          assertThat(instances.isLocked("a")).isTrue();
          assertThat(blocking.tryWithLock("a", lock -> 2)).contains(2);
          service.transactional(NO_OP);
          assertThat(instances.isLocked("a")).isTrue();
        });

    assertThat(instances.isLocked("a")).isFalse();
  }

  @Test
  void scopeWithSuppliedTokenLastsUntilCommit() {
    assertCommits(
        () -> {
          blocking.withLock("a", locker.defaults().token("t".repeat(22)), lock -> 1);
          assertThat(instances.isLocked("a")).isTrue();
        });

    assertThat(instances.isLocked("a")).isFalse();
  }

  @Test
  void permitOptOutAndReadOnlyCallerEndScopeWithItsBody() {
    assertCommits(
        () -> {
          blocking.withLock("a", locker.defaults().permits(2), lock -> 1);
          blocking.withLock("b", locker.defaults().holdUntilCommit(false), lock -> 1);
          assertThat(List.of("a", "b")).noneMatch(this::isHeld);
        });
    service.inReadOnlyTransaction(
        () -> {
          blocking.withLock("a", lock -> 1);
          assertThat(isHeld("a")).isFalse();
        });
  }

  @Test
  void bodyCanKeepItsKeyBeyondTheCommit() {
    assertCommits(
        () -> {
          Boolean kept =
              blocking.withLock("a", lock -> lock.reactive().releaseAndKeepFor(HOUR).block());
          assertThat(kept).isTrue();
          assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty();
        });

    assertThat(instances.redis.commandAsLong("TTL", "a")).isGreaterThan(3_000);
  }

  @Test
  void bodyKeepsOnlyItsOwnKeysOfTheTransaction() {
    assertCommits(
        () -> {
          blocking.withLock(List.of("a", "b"), locker.defaults(), lock -> 1);
          Boolean kept =
              blocking.withLock(
                  List.of("b", "c"),
                  locker.defaults(),
                  lock -> lock.reactive().releaseAndKeepFor(HOUR).block());
          assertThat(kept).isTrue();
        });

    assertThat(List.of("a", "b", "c")).filteredOn(instances::isLocked).containsExactly("b", "c");
  }

  @Test
  void scopeAfterTheCommitEndsWithItsBody() {
    assertCommits(
        () ->
            TransactionSynchronizationManager.registerSynchronization(
                new TransactionSynchronization() {
                  @Override
                  public void afterCommit() {
                    blocking.withLock("a", lock -> 1);
                    assertThat(isHeld("a")).isFalse();
                  }
                }));
  }

  @Test
  void standardLockDoesNotWaitForItsOwnTransaction() {
    assertCommits(
        () -> {
          blocking.withLock("a", lock -> 1);
          java.util.concurrent.locks.Lock lock = blocking.asLock("a");
          assertThatThrownBy(lock::lock).hasMessageContainingAll("indefinitely", "[a]");
          assertThatThrownBy(lock::lockInterruptibly).isInstanceOf(IllegalStateException.class);
        });
  }

  // Other locks

  @ParameterizedTest
  @EnumSource
  void lockThatEndsFirstPreventsCommit(Form form) {
    assertRollsBack("a", () -> lockAndRelease(form, "a", locker.defaults()));
  }

  @ParameterizedTest
  @EnumSource
  void permitOptOutAndReadOnlyCallerCommit(Form form) {
    assertCommits(() -> lockAndRelease(form, "a", locker.defaults().holdUntilCommit(false)));
    assertCommits(() -> lockAndRelease(form, "b", locker.defaults().permits(2)));
    assertCommits(
        () -> service.outsideTransaction(() -> lockAndRelease(form, "c", locker.defaults())));
    service.inReadOnlyTransaction(() -> lockAndRelease(form, "d", locker.defaults()));
  }

  @Test
  void propertyOptsOutUnlessTheCallOptsIn() {
    start(context -> {}, "monolock.hold-until-commit=false");

    assertCommits(() -> lockAndRelease(Form.HANDLE, "a", LockOptions.of(HOUR)));
    assertRollsBack(
        "a", () -> lockAndRelease(Form.HANDLE, "a", locker.defaults().holdUntilCommit(true)));
  }

  @Test
  void lockAroundTheTransactionOrReleasedAfterItCommits() {
    BlockingLock around = blocking.acquire("a");
    assertCommits(
        () -> {
          BlockingLock inside = blocking.acquire("b");
          afterCompletion(status -> inside.close());
        });
    around.close();
  }

  @Test
  void lockFromAFutureCountsOnlyIfItWasGrantedAndEndedInTheTransaction() {
    Lock earlier = locker.acquire("a").toFuture().join();

    assertCommits(
        () -> {
          earlier.release().block();
          Mono<Boolean> release = locker.acquire("b").toFuture().join().release();
          afterCompletion(status -> release.block());
          locker.acquire("c").flatMap(Lock::release).toFuture().join();
        });
  }

  @Test
  void lockFromAFutureCountsWhileItsTransactionIsSuspended() {
    assertRollsBack(
        "a",
        () -> {
          Lock lock = locker.acquire("a").toFuture().join();
          service.inNewTransaction(() -> lock.release().block());
        });
    assertRollsBack(
        "b",
        () -> {
          Lock lock = locker.acquire("b").toFuture().join();
          service.outsideTransaction(() -> lock.release().block());
        });
    assertCommits(
        () -> {
          Lock lock = locker.acquire("c").toFuture().join();
          CompletableFuture.runAsync(() -> lock.release().block()).join();
        });
  }

  @Test
  void lockFromAFutureAlsoCountsInAnInnerTransactionThatSawItsGrant() {
    Lock holder = locker.acquire("a").block();

    service.inReadOnlyTransaction(
        () -> {
          CompletableFuture<Lock> next = locker.acquire("a").toFuture();
          Runnable inner =
              () -> {
                holder.release().block();
                next.join().release().block();
              };
          assertThatThrownBy(() -> service.inNewTransaction(inner))
              .hasMessageContaining("inNewTransaction cannot commit");
        });
  }

  @Test
  void detachedSubscriptionThatRunsOnTheCallingThreadCommits() {
    startInVirtualTime();
    List<Boolean> released = new ArrayList<>();

    assertCommits(() -> locker.acquire("a").flatMap(Lock::release).subscribe(released::add));

    assertThat(released).containsExactly(true);
  }

  @Test
  void detachedWorkThatTheTransactionCompletesOrCancelsCommits() {
    assertCommits(
        () -> {
          Sinks.Empty<Void> done = Sinks.empty();
          Sinks.Empty<Void> never = Sinks.empty();
          Mono.usingWhen(locker.acquire("a"), lock -> done.asMono(), Lock::release).subscribe();
          Disposable job =
              Mono.usingWhen(locker.acquire("b"), lock -> never.asMono(), Lock::release)
                  .subscribe();
          await().until(() -> done.currentSubscriberCount() + never.currentSubscriberCount() == 2);

          done.emitEmpty(Sinks.EmitFailureHandler.FAIL_FAST);
          job.dispose();
          await().until(() -> !instances.isLocked("a") && !instances.isLocked("b"));
        });
  }

  @Test
  void oneEndedLockAmongManyPreventsCommit() {
    assertRollsBack(
        "item:50",
        () -> {
          for (int i = 0; i < 100; i++) {
            BlockingLock lock = blocking.acquire("item:" + i);
            afterCompletion(status -> lock.close());
            if (i == 50) {
              lock.close();
            }
          }
        });
  }

  @Test
  void attachedLockThatEndsFirstPreventsCommit() {
    Lock first = locker.acquire("a").block();

    assertRollsBack(
        "a",
        () ->
            locker
                .attach(List.of("a"), first.token(), locker.defaults())
                .block()
                .release()
                .block());
  }

  @Test
  void lostLockPreventsCommitWithItsLoss() {
    VirtualTimeScheduler time = startInVirtualTime();

    assertThatThrownBy(
            () ->
                run(
                    () -> {
                      locker.acquire("a").block();
                      time.advanceTimeBy(HOUR);
                    }))
        .isInstanceOf(LockLostException.class)
        .hasMessageContainingAll("inTransaction cannot commit", "holdUntilCommit(false)");
  }

  @Test
  void attachedHandleMayExpireWhileItsOwnerKeepsTheLock() {
    VirtualTimeScheduler time = startInVirtualTime();
    Lock owner = locker.acquire("a", LockOptions.of(HOUR)).block();

    assertCommits(
        () -> {
          locker.attach(List.of("a"), owner.token(), locker.defaults()).block();
          time.advanceTimeBy(Duration.ofMinutes(1));
        });
    owner.release().block();
  }

  @Test
  void minimumHoldCoversCommitOnlyUntilItEnds() {
    VirtualTimeScheduler time = startInVirtualTime();
    LockOptions forAnHour = locker.defaults().holdAtLeast(HOUR);

    assertCommits(() -> lockAndRelease(Form.HANDLE, "a", forAnHour));
    assertCommits(() -> locker.acquire("b").block().releaseAndKeepFor(HOUR).block());
    assertRollsBack(
        "c",
        () -> {
          lockAndRelease(Form.HANDLE, "c", forAnHour);
          time.advanceTimeBy(HOUR);
        });
    assertRollsBack(
        "d",
        () -> {
          locker.acquire("d").toFuture().join().releaseAndKeepFor(HOUR).block();
          time.advanceTimeBy(HOUR);
        });
  }

  @Test
  void enclosingReadLockCoversSecondReader() {
    LockOptions shared = locker.defaults().shared(true);
    Runnable reader = () -> lockAndRelease(Form.HANDLE, "a", shared);

    blocking.withLock(
        "a",
        shared,
        lock -> {
          assertCommits(reader);
          return 1;
        });
    assertCommits(
        () -> {
          service.read();
          reader.run();
        });
    BlockingLock around = blocking.acquire("a", shared);
    assertCommits(() -> lockAndRelease(Form.MONO, "a", shared));
    around.close();
    assertRollsBack("a", reader);
  }

  @Test
  void enclosingReaderOfAnotherLockerCoversToo() {
    var builder = new AtomicReference<Supplier<ReactiveLocker.Builder>>();
    start(context -> builder.set(() -> context.getBean(ReactiveLocker.Builder.class)));
    ReactiveLocker other = builder.get().get().build();
    LockOptions shared = locker.defaults().shared(true);

    BlockingLocker.of(other)
        .withLock(
            "a",
            shared,
            lock -> {
              assertCommits(() -> lockAndRelease(Form.HANDLE, "a", shared));
              return 1;
            });
    other.close().block();
  }

  @Test
  void nextHolderDoesNotCoverAnEndedLock() {
    assertRollsBack(
        "a",
        () -> {
          lockAndRelease(Form.HANDLE, "a", locker.defaults());
          BlockingLock next = blocking.acquire("a");
          afterCompletion(status -> next.close());
        });
  }

  @Test
  void detachedSubscriptionAndAsynchronousMethodsDoNotPreventCommit() {
    Runnable work =
        () -> {
          CountDownLatch released = new CountDownLatch(1);
          locker.withLock("b", Mono.empty()).subscribe(null, null, released::countDown);
          await().until(() -> released.getCount() == 0);
          service.future().join();
          service.mono().block();
        };

    assertCommits(work);
    assertCommits(() -> service.lock("c", work));
    Mono.fromRunnable(() -> assertCommits(work)).block();
  }

  @Test
  void lockerThatTheApplicationBuildsIsWatched() {
    ReactiveLocker own =
        ReentrantLocker.wrap(ReactiveLocker.builder(InMemoryLockStore.create()).build());
    start(context -> context.registerBean("monolockLocker", ReactiveLocker.class, () -> own));

    assertRollsBack("a", () -> lockAndRelease(Form.HANDLE, "a", own.defaults()));
  }
}
