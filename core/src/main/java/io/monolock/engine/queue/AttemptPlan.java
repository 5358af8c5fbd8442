// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

/**
 * How to send one attempt.
 *
 * @param subscribesFirst whether to subscribe to wake-ups before it, which saves repeating it once
 *     the subscription is active
 * @param heldSince when the locker got the keys, if this attempt continues an earlier possession;
 *     otherwise {@link RecentSlices#NEW}
 */
record AttemptPlan(Queueing queueing, boolean subscribesFirst, long heldSince) {

  static final AttemptPlan PARKED = new AttemptPlan(Queueing.PARKED, false);

  AttemptPlan(Queueing queueing, boolean subscribesFirst) {
    this(queueing, subscribesFirst, RecentSlices.NEW);
  }
}
