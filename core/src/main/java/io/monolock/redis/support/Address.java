// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Where a server listens.
 *
 * @param host a host name, an IP address or the path of a Unix socket
 */
public record Address(String host, int port, boolean isSocket) {

  /** An IPv6 address, or a name without the delimiters of a URI or a connection string. */
  private static final Pattern HOST =
      Pattern.compile("\\[?(?:\\p{XDigit}{0,4}:){2,}[\\p{XDigit}.]*(?:%[^@]+)?]?|[^:@/=]*");

  public Address(String host, int port) {
    this(host, port, false);
  }

  public static Address ofSocket(String path) {
    return new Address(path, 0, true);
  }

  /** Returns whether a host is the result of a misparsed URI, and so may contain a password. */
  public static boolean isMalformed(@Nullable String host) {
    return host != null && !HOST.matcher(host).matches();
  }

  @Override
  public String toString() {
    return isSocket ? host : (isMalformed(host) ? "<malformed host>" : host) + ":" + port;
  }
}
