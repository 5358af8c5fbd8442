// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.spring.LockerBuilderCustomizer;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** A lock that is held until commit only by default causes no avoidable failures. */
class DefaultHoldUntilCommitTest extends JdbcTransactionFixture {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  private void startInVirtualTime() {
    LockerBuilderCustomizer clock =
        builder -> builder.timer(time).publishOn(Schedulers.immediate());
    start(
        context -> context.registerBean(LockerBuilderCustomizer.class, () -> clock),
        "monolock.store=memory",
        "monolock.max-hold=1h");
  }

  private Runnable advanceSeconds(int seconds) {
    return () -> time.advanceTimeBy(Duration.ofSeconds(seconds));
  }

  private void commit(Runnable... steps) {
    service.inTransaction(() -> Stream.of(steps).forEach(Runnable::run));
  }

  private Runnable timeLimitedCall(boolean fixedLease, int seconds) {
    return fixedLease
        ? () -> service.fixedLease(advanceSeconds(seconds))
        : () -> service.capped(advanceSeconds(seconds));
  }

  private void lockA() {
    service.lock("a", NO_OP);
  }

  private List<Runnable> callsThatProtectData() {
    return List.of(
        () -> service.transactional(NO_OP),
        service::explicit,
        service::read,
        () -> service.lock("a", () -> service.transactional(NO_OP)));
  }

  @Test
  void readOnlyTransactionKeepsLockOnlyForNestedCalls() {
    service.inReadOnlyTransaction(
        () -> {
          service.lock(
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
          assertThatThrownBy(() -> service.outsideTransaction(this::lockA))
              .hasMessageContaining("suspended transaction");
        };
    service.inReadOnlyTransaction(check);
    service.inTransaction(check);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void transactionCanOutlastMethodHoldLimit(boolean fixedLease) {
    startInVirtualTime();

    commit(
        timeLimitedCall(fixedLease, 58),
        advanceSeconds(600),
        timeLimitedCall(fixedLease, 58),
        advanceSeconds(3_500),
        () -> assertThat(isHeld("a")).isTrue());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void methodHoldLimitAppliesToFirstAndLaterCalls(boolean fixedLease) {
    startInVirtualTime();

    assertThatThrownBy(() -> commit(timeLimitedCall(fixedLease, 61)))
        .isInstanceOf(LockLostException.class);
    assertThatThrownBy(
            () ->
                commit(
                    timeLimitedCall(fixedLease, 1),
                    advanceSeconds(600),
                    timeLimitedCall(fixedLease, 61)))
        .isInstanceOf(LockLostException.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void defaultMaxHoldLimitsTimeUntilCommit(boolean fixedLease) {
    startInVirtualTime();

    assertThatThrownBy(() -> commit(timeLimitedCall(fixedLease, 1), advanceSeconds(3_601)))
        .isInstanceOf(LockLostException.class)
        .hasMessageContaining("MAX_HOLD");
  }

  @Test
  void callsThatWriteInNoTransactionBorrowLock() {
    commit(
        this::lockA,
        () -> service.outsideTransaction(this::lockA),
        () -> service.outsideTransaction(() -> blocking.withLock("a", lock -> 1)),
        () -> service.outsideTransaction(() -> service.inReadOnlyTransaction(this::lockA)),
        service::readSeparately,
        service::withoutTransaction,
        () -> service.inNewTransaction(service::read),
        () -> service.inNewTransaction(service::optedOut),
        () -> service.outsideTransaction(() -> service.lock(List.of("a", "b"), NO_OP)),
        () -> assertThat(List.of("a", "b")).filteredOn(this::isHeld).containsExactly("a"));
  }

  @Test
  void lockIsNotLentToWriterInNewTransaction() {
    for (Runnable call : List.<Runnable>of(this::lockA, () -> blocking.withLock("a", lock -> 1))) {
      assertThatThrownBy(() -> commit(call, () -> service.inNewTransaction(call)))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContainingAll("[a]", "in that transaction", "holdUntilCommit = false");

      commit(call, call);
      commit(service::optedOut, () -> service.inNewTransaction(call));
    }
  }

  @Test
  void lockIsNotLentToHandlesStrongerCallsOrTransactionalMethods() {
    commit(
        this::lockA,
        () -> {
          assertThat(blocking.tryAcquire("a")).isEmpty();
          assertThat(blocking.asLock("a").tryLock()).isFalse();
          for (Runnable call :
              List.<Runnable>of(
                  service::fenced, service::explicit, () -> service.transactional(NO_OP))) {
            assertThatThrownBy(() -> service.inNewTransaction(call))
                .hasMessageContaining("suspended transaction");
          }
          assertThatThrownBy(service::separate).hasMessageContaining("suspended transaction");
        });
  }

  @Test
  void lockIsNotLentWhileInUse() {
    commit(
        () -> service.lock("a", () -> assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty()),
        () ->
            blocking.withLock(
                "a", outer -> assertThat(blocking.tryWithLock("a", lock -> 1)).isEmpty()));
  }

  @Test
  void lossOfBorrowedLockVetoesBothTransactions() {
    startInVirtualTime();
    Runnable inner = () -> commit(service::read, advanceSeconds(3_601));

    assertThatThrownBy(
            () ->
                commit(
                    this::lockA,
                    () ->
                        assertThatThrownBy(() -> service.inNewTransaction(inner))
                            .isInstanceOf(LockLostException.class)))
        .isInstanceOf(LockLostException.class);
  }
}
