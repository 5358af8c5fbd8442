// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

/**
 * Where a server listens.
 *
 * @param host a host name, an IP address or, with port 0, the path of a Unix socket
 */
public record Address(String host, int port) {

  @Override
  public String toString() {
    return port == 0 ? host : host + ":" + port;
  }
}
