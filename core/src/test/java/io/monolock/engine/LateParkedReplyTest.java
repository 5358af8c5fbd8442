// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** The reply to a parked attempt arrives after its waiter has moved on. */
class LateParkedReplyTest {

  private static final LockOptions FAIR = LockOptions.of(Duration.ofSeconds(30)).fair(true);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockStore store = InMemoryLockStore.create(time);
  private final List<Sinks.One<Grant>> parked = new ArrayList<>();
  private final List<Object> parkedTokens = new ArrayList<>();
  private final List<Object> departedTokens = new ArrayList<>();
  private final ReactiveLocker locker = locker(parking(store));
  private final ReactiveLocker other = locker(store);

  private ReactiveLocker locker(LockStore delegate) {
    return ReactiveLocker.builder(delegate).timer(time).publishOn(Schedulers.immediate()).build();
  }

  private LockStore parking(LockStore view) {
    return (LockStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {LockStore.class},
            (proxy, method, args) -> {
              if (method.getName().equals("leave")) {
                departedTokens.add(args[1]);
              } else if (method.getName().equals("park")) {
                parkedTokens.add(((AcquireRequest) args[0]).token());
                Sinks.One<Grant> reply = Sinks.one();
                parked.add(reply);
                return reply.asMono();
              }
              Object result = method.invoke(view, args);
              return result instanceof LockStore inMode ? parking(inMode) : result;
            });
  }

  private Lock granted(CompletableFuture<Lock> acquisition) {
    time.advanceTimeBy(Duration.ofMillis(10));
    assertThat(acquisition).isCompleted();
    return acquisition.join();
  }

  @Test
  void lateGrantDoesNotReleaseLaterLockWithSameToken() {
    Lock first = granted(other.acquire("a", FAIR).toFuture());
    CompletableFuture<Lock> waiter = locker.acquire("a", FAIR).toFuture();
    assertThat(first.release().toFuture()).isCompleted();
    Lock second = granted(waiter);
    String token = second.token();
    assertThat(second.release().toFuture()).isCompleted();
    granted(other.acquire("a", FAIR.token(token)).toFuture());

    parked.get(0).tryEmitValue(new Grant.Granted(true, OptionalLong.empty())).orThrow();
    time.advanceTimeBy(Duration.ofSeconds(1));

    assertThat(locker.tryAcquire("a").toFuture()).isCompletedWithValue(null);
  }

  @Test
  void queueEntryCreatedAfterGrantIsRemovedWhenReleaseFindsLoss() {
    granted(other.acquire("a", FAIR).toFuture());
    CompletableFuture<Lock> waiter = locker.acquire("a", FAIR).toFuture();
    // The store has granted the key, lost it to another holder and queued the waiter again.
    parked.get(0).tryEmitValue(new Grant.Granted(true, OptionalLong.empty())).orThrow();

    assertThat(granted(waiter).release().toFuture()).isCompletedWithValue(false);

    assertThat(departedTokens).containsExactly(parkedTokens.get(0));
  }

  @Test
  void lateRefusalDoesNotParkSuccessorWithShortTtl() {
    granted(other.acquire("a", FAIR).toFuture());
    CompletableFuture<Lock> leaving = locker.acquire("a", FAIR).toFuture();
    LockOptions brief = LockOptions.of(Duration.ofMillis(100)).fair(true);
    CompletableFuture<Lock> successor = locker.acquire("a", brief).toFuture();
    leaving.cancel(false);

    parked.get(0).tryEmitValue(new Grant.Busy(Optional.empty(), 0, false)).orThrow();
    time.advanceTimeBy(Duration.ofMillis(50));

    assertThat(successor).isNotDone();
    assertThat(parked).hasSize(1);
  }

  @Test
  void parkedAttemptIsEndedIfSuccessorCannotUseItsGrant() {
    Lock held = granted(other.acquire("a", FAIR).toFuture());
    CompletableFuture<Lock> leaving = locker.acquire("a", FAIR).toFuture();
    CompletableFuture<Lock> successor = locker.acquire("a", FAIR.fenced(true)).toFuture();
    time.advanceTimeBy(Duration.ofMillis(1));
    CompletableFuture<Lock> later = other.acquire("a", FAIR).toFuture();

    leaving.cancel(false);
    time.advanceTimeBy(Duration.ofMillis(20));

    assertThat(departedTokens).containsExactly(parkedTokens.get(0));
    assertThat(held.release().toFuture()).isCompleted();
    assertThat(granted(successor).fencingToken()).isPresent();
    assertThat(later).isNotDone();
  }
}
