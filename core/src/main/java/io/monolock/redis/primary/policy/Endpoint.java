// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.support.Address;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * One way to reach a server. A server may have several, and the name is part of each because TLS
 * can route by it.
 *
 * @param origin the configured URI whose credentials and other settings apply
 * @param name the host and port to connect to: the origin, or an address that a server reported
 * @param resolved one address of that name, or null if the name is not resolved here
 */
public record Endpoint(Address origin, Address name, @Nullable InetSocketAddress resolved) {

  public static Endpoint of(Address name) {
    return new Endpoint(name, name, null);
  }

  public Endpoint resolvedTo(InetSocketAddress address) {
    return new Endpoint(origin, name, address);
  }

  /** Returns the IP address and port if they are known, otherwise the name. */
  Address address() {
    return resolved == null
        ? name
        : new Address(resolved.getAddress().getHostAddress(), resolved.getPort());
  }

  @Override
  public String toString() {
    return resolved == null ? name.toString() : name + " (" + address() + ")";
  }
}
