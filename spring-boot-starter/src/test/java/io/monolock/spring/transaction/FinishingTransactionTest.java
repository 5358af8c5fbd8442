// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static io.monolock.spring.Step.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import io.monolock.spring.Step;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ApplicationContext;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** What a cancellation does by default to a locked method with an R2DBC transaction. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class FinishingTransactionTest {

  private static final Duration TTL = Duration.ofHours(1);

  private final R2dbcBank bank = new R2dbcBank();
  private final Instances instances = bank.instances;
  private final ApplicationContext application = bank.startInstance(Accounts.class);
  private final Accounts accounts = application.getBean(Accounts.class);
  private final ReactiveLocker locker = application.getBean(ReactiveLocker.class);

  private Step step;
  private Mono<Void> twoDeposits;

  static class Accounts {
    @Locked(key = "a", ttl = "1h")
    @Transactional
    Mono<Void> pay(Mono<Void> work) {
      return work;
    }

    @Locked(key = "a", ttl = "1h")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    Flux<Void> rows(Mono<Void> work) {
      return work.flux();
    }

    @Locked(key = "a", ttl = "1h")
    @Transactional(readOnly = true)
    Flux<Void> query(Mono<Void> work) {
      return work.flux();
    }

    @Locked(key = "a", ttl = "1h")
    @Transactional(propagation = Propagation.SUPPORTS)
    Flux<Void> supports(Mono<Void> work) {
      return work.flux();
    }

    @Locked(key = "a", ttl = "1h")
    Mono<Void> plain(Mono<Void> work) {
      return work;
    }

    @Locked(key = "a", finishOnCancel = false, ttl = "1h")
    @Transactional
    Mono<Void> optedOut(Mono<Void> work) {
      return work;
    }
  }

  @BeforeEach
  void reset() {
    bank.reset();
    step = new Step();
    twoDeposits = bank.deposit().then(step.run()).then(bank.deposit());
  }

  @AfterAll
  void stop() {
    instances.close();
  }

  private Mono<Void> call(String method) {
    return switch (method) {
      case "pay" -> accounts.pay(twoDeposits);
      case "rows" -> accounts.rows(twoDeposits).then();
      case "query" -> accounts.query(step.run().then()).then();
      case "supports" -> accounts.supports(step.run().then()).then();
      case "plain" -> accounts.plain(twoDeposits);
      default -> accounts.optedOut(twoDeposits);
    };
  }

  private void cancelDuringStep(Mono<?> call) {
    Disposable caller = call.subscribe();
    step.awaitStart();
    caller.dispose();
  }

  private void assertBalanceAfterRelease(int expected) {
    eventually().until(() -> locker.activity().isEmpty());
    assertThat(bank.balance()).isEqualTo(expected);
  }

  private boolean areBothLocked() {
    return instances.isLocked("a") && instances.isLocked("outer");
  }

  @ParameterizedTest
  @ValueSource(strings = {"pay", "rows"})
  void transactionCommitsUnderItsLock(String method) {
    cancelDuringStep(call(method));

    step.assertContinuesWhile(() -> instances.isLocked("a"));
    step.complete();

    assertBalanceAfterRelease(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"pay", "rows"})
  void enclosingLockWaitsForTransaction(String method) {
    cancelDuringStep(locker.withLock("outer", TTL, call(method)));

    step.assertContinuesWhile(this::areBothLocked);
    step.complete();

    assertBalanceAfterRelease(2);
  }

  @Test
  void timeoutInsideEnclosingLockIsSignalledBeforeRelease() {
    Step timer = new Step();
    CompletableFuture<Void> result =
        locker.withLock("outer", TTL, call("pay").timeout(timer.run())).toFuture();
    step.awaitStart();

    timer.complete();

    assertThat(result)
        .failsWithin(Duration.ofSeconds(30))
        .withThrowableThat()
        .withCauseInstanceOf(TimeoutException.class);
    step.assertContinuesWhile(this::areBothLocked);
    step.complete();
    assertBalanceAfterRelease(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lossOfEnclosingLockRollsBack(boolean hasCallerLeft) {
    CompletableFuture<Lock> outer = new CompletableFuture<>();
    Disposable caller =
        locker
            .withLock("outer", TTL, lock -> call("pay").doFirst(() -> outer.complete(lock)))
            .onErrorComplete()
            .subscribe();
    step.awaitStart();
    if (hasCallerLeft) {
      caller.dispose();
      step.assertContinuesWhile(this::areBothLocked);
    }

    instances.redis.command("DEL", "outer");
    outer.join().extend(TTL).onErrorComplete().block();

    step.awaitCancellation();
    assertBalanceAfterRelease(0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"pay", "plain"})
  void callInsideCallersTransactionIsCancelledWithIt(String method) {
    cancelDuringStep(bank.operator.transactional(call(method)));

    step.awaitCancellation();
    assertBalanceAfterRelease(0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"query", "supports", "optedOut"})
  void readOnlyStreamOrOptedOutMethodIsCancelled(String method) {
    cancelDuringStep(call(method));

    step.awaitCancellation();
    assertBalanceAfterRelease(0);
  }
}
