// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.ArrayList;
import java.util.List;

/**
 * Within a locker, waiters for the same keys are served in FIFO order. A single attempt may
 * overtake them only after their last attempt has failed.
 */
final class LocalFifoOrder extends Invariant {

  private final List<Call> waiting = new ArrayList<>();

  LocalFifoOrder(Checker checker) {
    super(checker);
  }

  @Override
  void subscribed(Call call) {
    waiting.removeIf(waiter -> !waiter.isQueued());
    if (call.isSingleAttempt()
        && call.options.token().isEmpty()
        && !checker.attempts.mayBeFailing(call, checker.world.now())) {
      call.overtaken =
          waiting.stream().filter(waiter -> waiter.isInSameQueue(call) && waiter.waits).toList();
    } else if (call.isQueued()) {
      waiting.add(call);
    }
  }

  @Override
  void delivered(Handle handle) {
    Call call = handle.call;
    for (Call other : waiting) {
      boolean bothAreReaders = other.options.shared() && call.options.shared();
      if (other.isInSameQueue(call) && other.requestOrder < call.requestOrder && !bothAreReaders) {
        if (call.overtaken.contains(other)) {
          reportIfStillWaiting("a single attempt overtakes", call, other);
        } else if (call.kind != Call.Kind.TRY_ACQUIRE
            && !call.options.waitAtMost().isZero()
            && call.options.token().isEmpty()
            && call.kind != Call.Kind.ATTACH) {
          reportIfStillWaiting("a waiter overtakes", call, other);
        }
      }
    }
  }

  /**
   * The overtaken waiter may have ended without being notified yet. It may also have missed its
   * turn because its TTL expires before a grant reaches it.
   */
  private void reportIfStillWaiting(String description, Call call, Call other) {
    if (other.isTtlTooShort() || checker.spansSlots(other)) {
      return;
    }
    String detail = call + " before " + other;
    var unused =
        checker.world.after(
            4 * checker.settings.maxSchedulingDelay(),
            () -> {
              if (other.isQueued()
                  && checker.isResponsiveSince(other.instance, other.requestedAt)) {
                violated(description, subject(call), detail);
              }
            });
  }

  private static String subject(Call call) {
    return call.keys.asList().get(0);
  }
}
