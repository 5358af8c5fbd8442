// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.awaitility.Awaitility.await;

import io.lettuce.core.resource.ClientResources;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Resolves every name that ends in .invalid to ports on the loopback interface. */
final class StubDns extends AddressResolverGroup<InetSocketAddress> {
  private final AtomicInteger lookups = new AtomicInteger();
  private volatile List<int[]> records = List.of(new int[0]);

  /** Resolves to all of these ports from now on. Without any port, lookups fail. */
  void resolveTo(int... ports) {
    records = List.of(ports);
  }

  /** Resolves to each port in turn. */
  void rotate(int... ports) {
    records = IntStream.of(ports).mapToObj(port -> new int[] {port}).toList();
  }

  int lookups() {
    return lookups.get();
  }

  void awaitLookups(int more) {
    int target = lookups() + more;
    await().atMost(Lockers.LIMIT).until(() -> lookups() >= target);
  }

  ClientResources resources(Lockers lockers) {
    ClientResources resources = ClientResources.builder().addressResolverGroup(this).build();
    lockers.closing(() -> resources.shutdown(0, 2, TimeUnit.SECONDS).await());
    return resources;
  }

  private List<InetSocketAddress> lookUp(InetSocketAddress name) throws UnknownHostException {
    InetAddress loopback =
        InetAddress.getByAddress(name.getHostString(), new byte[] {127, 0, 0, 1});
    if (!name.getHostString().endsWith(".invalid")) {
      return List.of(new InetSocketAddress(loopback, name.getPort()));
    }
    List<int[]> current = records;
    int[] ports = current.get(lookups.incrementAndGet() % current.size());
    if (ports.length == 0) {
      throw new UnknownHostException("outage");
    }
    return IntStream.of(ports).mapToObj(port -> new InetSocketAddress(loopback, port)).toList();
  }

  @Override
  protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
    return new AbstractAddressResolver<>(executor, InetSocketAddress.class) {
      @Override
      protected boolean doIsResolved(InetSocketAddress address) {
        return !address.isUnresolved();
      }

      @Override
      protected void doResolve(InetSocketAddress name, Promise<InetSocketAddress> result)
          throws UnknownHostException {
        result.trySuccess(lookUp(name).get(0));
      }

      @Override
      protected void doResolveAll(InetSocketAddress name, Promise<List<InetSocketAddress>> result)
          throws UnknownHostException {
        result.trySuccess(lookUp(name));
      }
    };
  }
}
