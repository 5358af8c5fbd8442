// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.LockerBuilderCustomizer;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** A lock that a transaction keeps only by default does not make calls fail needlessly. */
@ExtendWith(OutputCaptureExtension.class)
class DefaultHoldUntilCommitTest extends JdbcShop {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  private void startInVirtualTime() {
    LockerBuilderCustomizer clock =
        builder -> builder.timer(time).publishOn(Schedulers.immediate());
    start(
        context -> context.registerBean(LockerBuilderCustomizer.class, () -> clock),
        "monolock.store=memory",
        "monolock.max-hold=1h");
  }

  private Runnable pass(int seconds) {
    return () -> time.advanceTimeBy(Duration.ofSeconds(seconds));
  }

  private void commit(Runnable... steps) {
    shop.inTransaction(() -> Stream.of(steps).forEach(Runnable::run));
  }

  private Runnable limited(boolean fixedLease, int seconds) {
    return fixedLease ? () -> shop.fixedLease(pass(seconds)) : () -> shop.capped(pass(seconds));
  }

  private void lockA() {
    shop.lock("a", NOTHING);
  }

  private List<Runnable> callsThatProtectData() {
    return List.of(
        () -> shop.transactional(NOTHING),
        shop::explicit,
        shop::read,
        () -> shop.lock("a", () -> shop.transactional(NOTHING)));
  }

  @Test
  void readOnlyTransactionKeepsTheLockOnlyForNestedCalls() {
    shop.inReadOnlyTransaction(
        () -> {
          shop.lock(
              "a",
              () -> {
                lockA();
                assertThat(isHeld("a")).isTrue();
              });
          assertThat(isHeld("a")).isFalse();
        });
  }

  @Test
  void lockThatProtectsDataIsKeptAndNeverLent() {
    callsThatProtectData().forEach(this::assertKeptAndNeverLent);

    start(context -> {}, "monolock.hold-until-commit=true");
    assertKeptAndNeverLent(this::lockA);
  }

  private void assertKeptAndNeverLent(Runnable call) {
    Runnable check =
        () -> {
          call.run();
          assertThat(isHeld("a")).isTrue();
          assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty();
          assertThatThrownBy(() -> shop.inNewTransaction(this::lockA))
              .hasMessageContaining("suspended transaction");
        };
    shop.inReadOnlyTransaction(check);
    shop.inTransaction(check);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void transactionCanOutlastTheLimitOfTheMethod(boolean fixedLease) {
    startInVirtualTime();

    commit(
        limited(fixedLease, 58),
        pass(600),
        limited(fixedLease, 58),
        pass(3_500),
        () -> assertThat(isHeld("a")).isTrue());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void limitOfTheMethodAppliesToItsFirstAndToALaterCall(boolean fixedLease) {
    startInVirtualTime();

    assertThatThrownBy(() -> commit(limited(fixedLease, 61))).isInstanceOf(LockLostException.class);
    assertThatThrownBy(() -> commit(limited(fixedLease, 1), pass(600), limited(fixedLease, 61)))
        .isInstanceOf(LockLostException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void defaultMaxHoldLimitsTheWaitForTheCommit(boolean fixedLease) {
    startInVirtualTime();

    assertThatThrownBy(() -> commit(limited(fixedLease, 1), pass(3_601)))
        .isInstanceOf(LockLostException.class)
        .hasMessageContaining("MAX_HOLD");
  }

  @Test
  void suspendingCallsBorrowTheLockWithOneWarning(CapturedOutput output) {
    commit(
        this::lockA,
        () -> shop.outsideTransaction(this::lockA),
        () -> shop.inNewTransaction(() -> shop.inNewTransaction(this::lockA)),
        () ->
            shop.inNewTransaction(
                () -> {
                  shop.lock(List.of("a", "b"), NOTHING);
                  assertThat(isHeld("b")).isTrue();
                }),
        () -> assertThat(List.of("a", "b")).filteredOn(this::isHeld).containsExactly("a"));

    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("Methods.lock", "[a]", "uncommitted writes");
  }

  @Test
  void blockingLockerBorrowsTheLockAndWarnsOnlyAcrossTransactions(CapturedOutput output) {
    Runnable scope =
        () ->
            assertThat(blocking.interruptOnLoss(true).tryWithLock("a", BlockingLock::isValid))
                .contains(true);

    commit(this::lockA, scope, scope, () -> assertThat(isHeld("a")).isTrue());
    assertThat(warnings(output)).isEmpty();

    commit(this::lockA, () -> shop.inNewTransaction(scope));
    assertThat(warnings(output)).singleElement().asString().contains("BlockingLocker", "[a]");
  }

  @Test
  void lockIsNotLentToHandlesStrongerCallsOrTransactionalMethods() {
    commit(
        this::lockA,
        () -> {
          assertThat(blocking.tryAcquire("a")).isEmpty();
          assertThat(blocking.asLock("a").tryLock()).isFalse();
          for (Runnable call :
              List.<Runnable>of(shop::fenced, shop::explicit, () -> shop.transactional(NOTHING))) {
            assertThatThrownBy(() -> shop.inNewTransaction(call))
                .hasMessageContaining("suspended transaction");
          }
          assertThatThrownBy(shop::separate).hasMessageContaining("suspended transaction");
        });
  }

  @Test
  void lockIsNotLentWhileACallUsesIt() {
    commit(
        () -> shop.lock("a", () -> assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty()),
        () ->
            blocking.withLock(
                "a", outer -> assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty()));
  }

  @Test
  void lossOfABorrowedLockVetoesBothTransactions() {
    startInVirtualTime();
    Runnable inner = () -> commit(this::lockA, pass(3_601));

    assertThatThrownBy(
            () ->
                commit(
                    this::lockA,
                    () ->
                        assertThatThrownBy(() -> shop.inNewTransaction(inner))
                            .isInstanceOf(LockLostException.class)))
        .isInstanceOf(LockLostException.class);
  }
}
