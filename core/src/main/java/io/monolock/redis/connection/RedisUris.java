// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisURI;
import io.monolock.redis.support.Address;
import io.netty.util.NetUtil;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;

/** Reads and derives Lettuce URIs. */
public final class RedisUris {
  private RedisUris() {}

  public static Address addressOf(RedisURI uri) {
    return uri.getSocket() == null
        ? new Address(uri.getHost(), uri.getPort())
        : Address.ofSocket(uri.getSocket());
  }

  /** Returns a URI for an address with the credentials, TLS settings and database of another. */
  public static RedisURI at(Address address, RedisURI settings) {
    RedisURI uri =
        RedisURI.builder(settings).withHost(address.host()).withPort(address.port()).build();
    uri.setSocket(null);
    return uri;
  }

  public static boolean namesSentinels(RedisURI uri) {
    return uri.getSentinelMasterId() != null && !uri.getSentinels().isEmpty();
  }

  /** Returns whether the server is given by a name, rather than an IP address or a socket. */
  public static boolean hasHostName(RedisURI uri) {
    String host = uri.getHost();
    return uri.getSocket() == null
        && host != null
        && !Address.isMalformed(host)
        && !NetUtil.isValidIpV4Address(host)
        && !NetUtil.isValidIpV6Address(host);
  }

  /** Returns the timeout of a URI, or the default if it has none. */
  public static Duration timeout(RedisURI uri) {
    Duration timeout = uri.getTimeout();
    return timeout.isZero() || timeout.isNegative() ? RedisURI.DEFAULT_TIMEOUT_DURATION : timeout;
  }

  /** Lists the addresses for a message. */
  public static String addressesOf(List<RedisURI> uris) {
    return uris.stream().map(uri -> addressOf(uri).toString()).collect(Collectors.joining(", "));
  }
}
