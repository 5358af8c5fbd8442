// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A complete snapshot of one instance, so that a slow client can skip updates.
 *
 * @param name the instance name
 * @param at the time in epoch milliseconds; comparable because all instances run on one machine
 * @param buyers the active buyers
 * @param theatre the shared state, or null while Redis is not responding
 * @param problem a recent error, or null
 */
record LiveState(
    String name, long at, List<Buyer> buyers, @Nullable Theatre theatre, @Nullable String problem) {

  /**
   * A buyer at this instance.
   *
   * @param show the show's name on this evening
   * @param served true if being served, false if waiting
   * @param shares whether the buyer uses a read lock
   * @param millis the time spent in this state
   */
  record Buyer(String show, boolean served, boolean shares, long millis) {}

  /**
   * The state that all instances share.
   *
   * @param evening the number of the current evening
   * @param locked whether sales are made under locks on this evening
   * @param shows the shows of this evening
   * @param totals the totals of all evenings
   */
  record Theatre(long evening, boolean locked, List<Show> shows, House.Totals totals) {}

  /**
   * A show.
   *
   * @param name the show's name on this evening
   * @param seats the instances that sold each seat: "" if free, "A" if sold once, "BA" if sold
   *     twice
   * @param holder the lock holder according to Redis, or null
   */
  record Show(String name, List<String> seats, @Nullable LockHolder holder) {}

  /**
   * The holder of a lock.
   *
   * @param name the instance name
   * @param millis the remaining TTL
   */
  record LockHolder(String name, long millis) {}
}
