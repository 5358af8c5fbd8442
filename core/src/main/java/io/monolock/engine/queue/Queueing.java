// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

/**
 * How one attempt uses the store's queue.
 *
 * @param promoted whether a default lock uses the store's {@link FairView}
 * @param joins whether a refusal creates or keeps an entry
 * @param waitingSince the time that determines the position of the entry
 * @param parked whether the store holds the attempt back until the next release
 */
record Queueing(boolean promoted, boolean joins, long waitingSince, boolean parked) {

  static final Queueing PLAIN = new Queueing(false, false, 0);
  static final Queueing PARKED = new Queueing(false, false, 0, true);

  Queueing(boolean promoted, boolean joins, long waitingSince) {
    this(promoted, joins, waitingSince, false);
  }
}
