// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.SocketAddressResolver;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.util.StringUtils;

/**
 * The settings for connecting to Redis.
 *
 * @param deployment how keys are distributed over the servers
 * @param uris one server, one URI that lists the Sentinels, a primary and its replicas, or the seed
 *     nodes of a cluster
 * @param options the client options, including TLS; {@link ClusterClientOptions} for a cluster
 * @param resources shared event loops, which their owner shuts down, or null to create new ones
 * @param resolver redirects addresses if there are no shared resources, or null
 */
record RedisAccess(
    Deployment deployment,
    List<RedisURI> uris,
    ClientOptions options,
    @Nullable ClientResources resources,
    @Nullable SocketAddressResolver resolver) {

  RedisAccess {
    for (RedisURI uri : uris) {
      // The result of a misparsed URI. It may contain part of the password, so it is not printed.
      if (StringUtils.countOccurrencesOf(String.valueOf(uri.getHost()), ":") == 1) {
        throw unsupported(
            "the host name contains a colon, which happens when it includes the port, or when a"
                + " URI has an underscore in the host or an unencoded @ or # in the password");
      }
    }
  }

  enum Deployment {
    /** One server at a time takes the writes. */
    SINGLE_PRIMARY,
    /** Keys are sharded over several primaries. */
    CLUSTER
  }

  static RedisAccess toPrimary(
      List<RedisURI> uris, ClientOptions options, @Nullable ClientResources resources) {
    return new RedisAccess(Deployment.SINGLE_PRIMARY, uris, options, resources, null);
  }

  static RedisAccess toCluster(
      List<RedisURI> seeds,
      ClientOptions options,
      @Nullable Integer maxRedirects,
      @Nullable ClientResources resources) {
    ClusterClientOptions.Builder cluster =
        options instanceof ClusterClientOptions given
            ? given.mutate()
            : ClusterClientOptions.builder(options);
    if (maxRedirects != null && maxRedirects > 0) {
      cluster.maxRedirects(maxRedirects);
    }
    return new RedisAccess(Deployment.CLUSTER, seeds, cluster.build(), resources, null);
  }

  RedisAccess withResolver(SocketAddressResolver resolver) {
    return new RedisAccess(deployment, uris, options, null, resolver);
  }

  RedisAccess withResources(@Nullable ClientResources resources) {
    return new RedisAccess(deployment, uris, options, resources, null);
  }

  RedisAccess withLogins(Login login, Login sentinelLogin) {
    List<RedisURI> copies = uris.stream().map(uri -> Uris.copy(uri, login, sentinelLogin)).toList();
    return new RedisAccess(deployment, copies, options, resources, resolver);
  }

  RedisAccess withCertificates(SslBundle bundle) {
    SslOptions tls = Tls.certificates(options.getSslOptions().mutate(), bundle).build();
    return new RedisAccess(
        deployment, uris, options.mutate().sslOptions(tls).build(), resources, resolver);
  }

  /** Returns the credentials that all data servers share. */
  Login login() {
    return Login.of(uris.get(0));
  }

  Login sentinelLogin() {
    List<RedisURI> sentinels = uris.get(0).getSentinels();
    return sentinels.isEmpty() ? Login.NONE : Login.of(sentinels.get(0));
  }

  /**
   * Returns whether both reach the same servers with the same transport. One common node suffices,
   * because lists of seeds, Sentinels and replicas change while the deployment stays the same.
   */
  boolean hasSameServers(RedisAccess other) {
    return deployment == other.deployment
        && usesTls() == other.usesTls()
        && Objects.equals(
            uris.get(0).getSentinelMasterId(), other.uris.get(0).getSentinelMasterId())
        && !Collections.disjoint(nodes(), other.nodes());
  }

  private List<String> nodes() {
    List<RedisURI> sentinels = uris.get(0).getSentinels();
    return (sentinels.isEmpty() ? uris : sentinels).stream().map(this::identity).toList();
  }

  private String identity(RedisURI node) {
    if (resolver != null && resolver.resolve(node) instanceof InetSocketAddress mapped) {
      return mapped.getHostString() + ":" + mapped.getPort();
    }
    return node.getSocket() != null ? node.getSocket() : node.getHost() + ":" + node.getPort();
  }

  int database() {
    return deployment == Deployment.CLUSTER ? 0 : uris.get(0).getDatabase();
  }

  /** Returns whether the address is the one that Spring uses if none is set. */
  boolean hasDefaultAddress() {
    return deployment == Deployment.SINGLE_PRIMARY && addresses(uris).equals("localhost:6379");
  }

  boolean usesTls() {
    return uris.get(0).isSsl();
  }

  static IllegalStateException unsupported(String reason) {
    return new IllegalStateException(
        "Cannot derive the Redis connection for locks: "
            + reason
            + ". Set monolock.redis.url or define a LockStore bean.");
  }

  /** Describes the target without credentials. */
  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%s, database %d, TLS %s",
        servers(uris.get(0)),
        database(),
        usesTls() ? "on" : "off");
  }

  private String servers(RedisURI first) {
    if (!first.getSentinels().isEmpty()) {
      return "Redis primary '%s' via Sentinels %s"
          .formatted(masked(first.getSentinelMasterId()), addresses(first.getSentinels()));
    }
    return (deployment == Deployment.CLUSTER ? "Redis Cluster " : "Redis ") + addresses(uris);
  }

  private static String addresses(List<RedisURI> nodes) {
    return nodes.stream()
        .map(node -> node.getSocket() != null ? masked(node.getSocket()) : address(node))
        .collect(Collectors.joining(","));
  }

  /** A URL or connection string that was given as the host may contain a password. */
  private static String address(RedisURI node) {
    String host = node.getHost();
    boolean isHost = host.matches("[^:@/=]*") || NetUtil.isValidIpV6Address(host);
    return (isHost ? host : "<malformed host>") + ":" + node.getPort();
  }

  /** In a misparsed URL, the text before an at sign is the end of the password. */
  private static String masked(@Nullable String name) {
    return String.valueOf(name).replaceFirst("(?s).*@", "***@");
  }
}
