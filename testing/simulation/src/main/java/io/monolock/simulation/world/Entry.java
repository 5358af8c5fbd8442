// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import java.util.List;

/**
 * An existing lock key.
 *
 * @param shares the holders that have not expired, once for each permit
 */
public record Entry(boolean isShared, List<Share> shares) {

  /** One holder, with its expiry in milliseconds of the server's clock. */
  public record Share(String token, long endsAt) {}

  /** Returns whether the token holds the key in the given mode. */
  public boolean isHeldBy(String token, boolean shared) {
    return isShared == shared && shares.stream().anyMatch(share -> share.token.equals(token));
  }

  /** Returns whether there is room for another holder with the given limit and weight. */
  public boolean isOpenTo(int permits, int weight) {
    return isShared && shares.size() <= permits - weight;
  }
}
