// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.engine.queue.QueueingPolicy.Choice;
import io.monolock.engine.runtime.Nanos;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.Grant.Busy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class QueueingPolicyTest {

  private static final LockOptions WRITER = LockOptions.of(Duration.ofSeconds(30));
  private static final Choice JOINED = new Choice(true, true, 0);

  private final FairView view = new FairView(InMemoryLockStore.create());
  private final QueueingPolicy policy = new QueueingPolicy(view, 1, false);

  private QueueingPolicy notified(int keys) {
    QueueingPolicy other = new QueueingPolicy(view, keys, false);
    other.onNotified(false);
    return other;
  }

  private static Busy busy(int ahead, boolean shared) {
    return new Busy(Optional.empty(), ahead, shared);
  }

  @Test
  void waiterThatDefersWithoutAnEntryAttemptsAgainUnlessItHasARival() {
    Choice deferring = new Choice(true, false, 0);

    assertThat(policy.onRefused(deferring, busy(1, false), false, 7))
        .isEqualTo(7 + RecentSlices.MAX_PAUSE);
    assertThat(policy.onRefused(deferring, busy(1, false), true, 7)).isEqualTo(Nanos.NEVER);
    assertThat(policy.onRefused(Choice.PLAIN, busy(0, false), false, 7)).isEqualTo(Nanos.NEVER);
  }

  @Test
  void onlyDefaultLocksStartOutsideTheQueue() {
    assertThat(policy.joins(WRITER, false, false, 0)).isFalse();
    assertThat(List.of(WRITER.fair(true), WRITER.shared(true), WRITER.permits(2)))
        .allMatch(options -> policy.joins(options, false, false, 0));
  }

  @Test
  void notifiedWaiterJoinsUnlessItHasSeveralKeysOrALocalHolderOrRival() {
    assertThat(notified(1).joins(WRITER, false, true, 0)).isFalse();
    assertThat(notified(1).joins(WRITER, false, false, 0)).isTrue();
    assertThat(notified(1).joins(WRITER, true, false, 0)).isFalse();
    assertThat(notified(2).joins(WRITER, false, false, 0)).isFalse();
  }

  @Test
  void waiterDoesNotJoinUntilTheStoreHasReportedAChange() {
    policy.onNotified(true);
    assertThat(policy.joins(WRITER, false, false, 0)).isFalse();

    policy.onNotified(false);
    assertThat(policy.joins(WRITER, false, false, 0)).isTrue();
  }

  @Test
  void writerBlockedByReadersJoinsWithoutNotifications() {
    policy.onRefused(Choice.PLAIN, busy(0, true), false, 0);

    assertThat(policy.joins(WRITER, false, false, 0)).isTrue();
  }

  @Test
  void waiterBypassesAQueueThatDoesNotMove() {
    long stall = MILLISECONDS.toNanos(250);
    long third = policy.onRefused(JOINED, busy(3, false), false, 0);
    assertThat(third).isBetween(2 * stall, 3 * stall);
    assertThat(policy.onRefused(JOINED, busy(3, false), false, 1)).isEqualTo(third);
    assertThat(policy.onRefused(JOINED, busy(1, false), false, 0)).isBetween(stall / 2, stall);

    assertThat(policy.choose(WRITER, 0, true, false, stall)).isEqualTo(Choice.PLAIN);
    assertThat(policy.choose(WRITER, 0, true, false, stall).joins()).isTrue();
  }

  @Test
  void rejectionSuspendsQueueingForAllKeysUnlessTheStoreHasAcceptedIt() {
    assertThat(policy.onRejected(JOINED, false, 0)).isTrue();
    policy.onRefused(Choice.PLAIN, busy(0, true), false, 0);

    assertThat(policy.joins(WRITER, false, false, MINUTES.toNanos(5))).isFalse();
    assertThat(notified(1).joins(WRITER, false, false, 0)).isFalse();
    assertThat(notified(1).joins(WRITER, false, false, MINUTES.toNanos(1))).isTrue();
    notified(1).onGranted(JOINED);
    assertThat(notified(1).joins(WRITER, false, false, 0)).isTrue();
  }
}
