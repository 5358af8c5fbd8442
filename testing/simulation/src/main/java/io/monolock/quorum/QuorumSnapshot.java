// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import java.util.random.RandomGenerator;

/** Exposes the only internal state of a quorum store that the simulation uses. */
public final class QuorumSnapshot {

  private QuorumSnapshot() {}

  /** Makes a quorum store draw its delays from the given generator. */
  public static QuorumLockStore.Builder withRandom(
      QuorumLockStore.Builder builder, RandomGenerator random) {
    return builder.random(random);
  }

  /** Returns the number of tokens that may still have keys on a member. */
  public static int tokens(QuorumLockStore store) {
    return store.leases.size();
  }
}
