// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import java.util.List;

/**
 * A lock key that exists.
 *
 * @param shares the holders whose time has not ended, once for each permit
 */
public record Entry(boolean isShared, List<Share> shares) {

  /** One holder, with its expiry in milliseconds of the server's clock. */
  public record Share(String token, long endsAt) {}

  /** Whether the token has the key in this way. */
  public boolean isHeldBy(String token, boolean shared) {
    return isShared == shared && shares.stream().anyMatch(share -> share.token.equals(token));
  }

  /** Whether one more holder may join that allows so many and has that weight. */
  public boolean isOpenTo(int permits, int weight) {
    return isShared && shares.size() <= permits - weight;
  }
}
