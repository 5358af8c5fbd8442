// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.lettuce.core.RedisCommandExecutionException;
import io.monolock.redis.support.Address;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A {@code MOVED} or {@code ASK} reply.
 *
 * @param isAsk whether the target has the keys but not yet the slot, so that {@code ASKING} must
 *     precede the call
 * @param host the target's host, or null if it is the host of the replying node
 */
record Redirection(boolean isAsk, @Nullable String host, int port) {

  private static final Pattern REPLY = Pattern.compile("(MOVED|ASK) \\d+ (.*):(\\d{1,5})");

  /** Returns the redirection in an error, or null if it is another error. */
  static @Nullable Redirection in(Throwable error) {
    if (!(error instanceof RedisCommandExecutionException) || error.getMessage() == null) {
      return null;
    }
    Matcher reply = REPLY.matcher(error.getMessage());
    if (!reply.matches()) {
      return null;
    }
    String host = reply.group(2);
    return new Redirection(
        reply.group(1).equals("ASK"),
        host.isEmpty() ? null : host,
        Integer.parseInt(reply.group(3)));
  }

  /** Whether the replying node knows the target's address. */
  boolean hasAddress() {
    return !"?".equals(host) && port > 0 && port < 65_536;
  }

  /** Returns the target's address, given the address of the replying node. */
  Address target(Address source) {
    return new Address(host == null ? source.host() : host, port);
  }
}
