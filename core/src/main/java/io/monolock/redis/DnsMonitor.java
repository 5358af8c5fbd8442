// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoopGroup;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Detects that a host name no longer resolves to an address that it had before. It uses the
 * client's resolvers and their caches, so it sees what a new connection would see.
 */
final class DnsMonitor {

  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private final RedisClient client;
  private final List<RedisURI> named;
  private final Runnable onChange;
  private final Map<Address, Set<SocketAddress>> known = new ConcurrentHashMap<>();
  private @Nullable EventLoopGroup eventLoops; // guarded by this
  private @Nullable AddressResolver<?> resolver; // guarded by this
  private boolean closed; // guarded by this

  DnsMonitor(RedisClient client, List<RedisURI> servers, Runnable onChange) {
    this.client = client;
    this.named = servers.stream().filter(DnsMonitor::hasName).toList();
    this.onChange = onChange;
  }

  private static boolean hasName(RedisURI uri) {
    String host = uri.getHost();
    return host != null && !NetUtil.isValidIpV4Address(host) && !NetUtil.isValidIpV6Address(host);
  }

  boolean isEmpty() {
    return named.isEmpty();
  }

  /** Resolves all names. Never fails: a DNS outage is no reason to leave a working server. */
  Mono<Void> check() {
    return Flux.fromIterable(named)
        .flatMap(
            uri ->
                Commands.of(
                        ConnectionFactory.apart(() -> resolve(uri))
                            .thenAccept(addresses -> compare(uri, Set.copyOf(addresses))))
                    .onErrorComplete()
                    .timeout(SharedTimer.over(TIMEOUT), Mono.empty()))
        .then();
  }

  private void compare(RedisURI uri, Set<SocketAddress> addresses) {
    Set<SocketAddress> before = known.put(Address.of(uri), addresses);
    if (before != null && !addresses.containsAll(before)) {
      onChange.run();
    }
  }

  /** May block. */
  private CompletableFuture<List<? extends SocketAddress>> resolve(RedisURI uri) {
    ClientResources resources = client.getResources();
    SocketAddress address = resources.socketAddressResolver().resolve(uri);
    if (!(address instanceof InetSocketAddress name) || !name.isUnresolved()) {
      return CompletableFuture.completedFuture(List.of(address));
    }
    if (resources.addressResolverGroup() instanceof DefaultAddressResolverGroup) {
      return resolveWithJdk(name); // Netty would make the same blocking call on an event loop
    }
    CompletableFuture<List<? extends SocketAddress>> result = new CompletableFuture<>();
    var lookup = resolver().resolveAll(name);
    var unused =
        lookup.addListener(
            done -> {
              if (lookup.isSuccess()) {
                result.complete(lookup.getNow());
              } else {
                result.completeExceptionally(lookup.cause());
              }
            });
    return result;
  }

  private static CompletableFuture<List<? extends SocketAddress>> resolveWithJdk(
      InetSocketAddress name) {
    try {
      return CompletableFuture.completedFuture(
          Stream.of(InetAddress.getAllByName(name.getHostString()))
              .map(ip -> new InetSocketAddress(ip, name.getPort()))
              .toList());
    } catch (UnknownHostException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private synchronized AddressResolver<?> resolver() {
    if (closed) {
      throw ErrorMapping.closed();
    }
    ClientResources resources = client.getResources();
    if (eventLoops == null) {
      // The client's own event loops; the provider counts references.
      eventLoops = resources.eventLoopGroupProvider().allocate(Transports.eventLoopGroupClass());
    }
    if (resolver == null) {
      resolver = resources.addressResolverGroup().getResolver(eventLoops.next());
    }
    return resolver;
  }

  Mono<Void> close() {
    return isEmpty()
        ? Mono.empty()
        : Mono.defer(() -> Commands.of(ConnectionFactory.apart(this::release)));
  }

  /** May block. */
  private synchronized CompletableFuture<Void> release() {
    if (!closed && eventLoops != null && !eventLoops.isShuttingDown()) {
      var unused =
          client
              .getResources()
              .eventLoopGroupProvider()
              .release(eventLoops, 0, 2, TimeUnit.SECONDS);
    }
    closed = true;
    return CompletableFuture.completedFuture(null);
  }
}
