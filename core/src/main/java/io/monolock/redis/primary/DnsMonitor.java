// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Transports;
import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.RedisUris;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.primary.policy.Observation.Lookup;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import io.netty.channel.EventLoopGroup;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.DefaultAddressResolverGroup;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * Reports the addresses of a host name. It uses the client's resolvers and their caches, so it sees
 * what a new connection would see.
 */
final class DnsMonitor implements Monitor {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final ClientResources resources;
  private final Connector connector;
  private final RedisURI uri;
  private @Nullable EventLoopGroup eventLoops; // guarded by this
  private @Nullable AddressResolver<?> resolver; // guarded by this
  private boolean closed; // guarded by this

  DnsMonitor(ClientResources resources, Connector connector, RedisURI uri) {
    this.resources = resources;
    this.connector = connector;
    this.uri = uri;
  }

  @Override
  public Mono<Observation> observe() {
    Address name = RedisUris.addressOf(uri);
    return Commands.fromFuture(connector.runOnNewThread(this::resolve))
        .onErrorComplete()
        .timeout(SharedTimer.delay(TIMEOUT), Mono.empty())
        .defaultIfEmpty(List.of())
        .map(
            addresses ->
                new Lookup(
                    name,
                    addresses.stream()
                        .map(address -> endpoint(Endpoint.of(name), address))
                        .distinct()
                        .toList()));
  }

  /** Adds the address to which a name was resolved, unless a proxy is left to resolve it. */
  static Endpoint endpoint(Endpoint name, @Nullable SocketAddress address) {
    return address instanceof InetSocketAddress inet && !inet.isUnresolved()
        ? name.resolvedTo(inet)
        : name;
  }

  /** May block. */
  private CompletableFuture<List<? extends SocketAddress>> resolve() {
    SocketAddress address = resources.socketAddressResolver().resolve(uri);
    if (!(address instanceof InetSocketAddress name) || !name.isUnresolved()) {
      return CompletableFuture.completedFuture(List.of(address));
    }
    if (resources.addressResolverGroup() instanceof DefaultAddressResolverGroup) {
      return resolveWithJdk(name); // Netty would make the same blocking call on an event loop
    }
    return resolveWithNetty(name);
  }

  /** Excludes {@link #release}, which may stop the event loop. */
  private synchronized CompletableFuture<List<? extends SocketAddress>> resolveWithNetty(
      InetSocketAddress name) {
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

  private AddressResolver<?> resolver() {
    if (closed) {
      throw ErrorMapping.closed();
    }
    if (eventLoops == null) {
      // The client's own event loops; the provider counts references.
      eventLoops = resources.eventLoopGroupProvider().allocate(Transports.eventLoopGroupClass());
    }
    if (resolver == null) {
      resolver = resources.addressResolverGroup().getResolver(eventLoops.next());
    }
    return resolver;
  }

  @Override
  public Mono<Void> close() {
    return Mono.defer(() -> Commands.fromFuture(connector.runOnNewThread(this::release)));
  }

  /** May block. */
  private synchronized CompletableFuture<Void> release() {
    if (!closed && eventLoops != null && !eventLoops.isShuttingDown()) {
      var unused = resources.eventLoopGroupProvider().release(eventLoops, 0, 2, TimeUnit.SECONDS);
    }
    closed = true;
    return CompletableFuture.completedFuture(null);
  }
}
