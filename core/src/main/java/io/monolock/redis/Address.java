// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;

/**
 * Where a server listens.
 *
 * @param host its name, its number, or with the port 0 the path of its socket
 */
record Address(String host, int port) {

  static Address of(RedisURI uri) {
    return uri.getSocket() == null
        ? new Address(uri.getHost(), uri.getPort())
        : new Address(uri.getSocket(), 0);
  }

  /** A URI for this address with the credentials, TLS settings and database of another one. */
  RedisURI withSettingsOf(RedisURI settings) {
    RedisURI uri = RedisURI.builder(settings).withHost(host).withPort(port).build();
    uri.setSocket(null);
    return uri;
  }

  @Override
  public String toString() {
    return port == 0 ? host : host + ":" + port;
  }
}
