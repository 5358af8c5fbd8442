// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import java.util.List;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.StaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithAuthentication;
import org.springframework.data.redis.connection.RedisConfiguration.WithHostAndPort;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConverters;

/** Derives the URIs and options that a {@link LettuceConnectionFactory} connects with. */
final class LettuceSettings {

  private final LettuceConnectionFactory factory;
  private final LettuceClientConfiguration client;
  private final RedisConfiguration servers;

  LettuceSettings(LettuceConnectionFactory factory) {
    Reflection.requireNotOverridden(
        factory, LettuceConnectionFactory.class, "createClient", "doCreateConnectionProvider");
    this.factory = factory;
    this.client = factory.getClientConfiguration();
    // There is no getter. For a replica list, or a configuration created from a URI,
    // getStandaloneConfiguration() returns an unused localhost:6379.
    this.servers =
        Reflection.field(
            factory, LettuceConnectionFactory.class, "configuration", RedisConfiguration.class);
  }

  RedisAccess access() {
    ClientOptions options = client.getClientOptions().orElseGet(ClientOptions::create);
    ClientResources resources = client.getClientResources().orElse(null);
    if (servers instanceof RedisClusterConfiguration cluster) {
      return RedisAccess.toCluster(
          Uris.of(cluster.getClusterNodes(), this::server),
          options,
          cluster.getMaxRedirects(),
          resources);
    }
    return RedisAccess.toPrimary(primaryCandidates(), options, resources);
  }

  private List<RedisURI> primaryCandidates() {
    if (servers instanceof StaticMasterReplicaConfiguration list) {
      return list.getNodes().stream()
          .map(node -> server(node.getHostName(), node.getPort()))
          .toList();
    }
    if (servers instanceof RedisSentinelConfiguration sentinels) {
      return List.of(sentinels(sentinels));
    }
    if (servers instanceof WithHostAndPort) {
      return List.of(server(factory.getHostName(), factory.getPort()));
    }
    throw RedisAccess.unsupported(
        "its " + servers.getClass().getSimpleName() + " has no host and port");
  }

  private RedisURI server(String host, int port) {
    RedisURI uri = RedisURI.create(host, port);
    if (servers instanceof WithAuthentication login) {
      Uris.authenticate(uri, login.getUsername(), factory.getPassword());
    }
    return withServerSettings(uri);
  }

  private RedisURI sentinels(RedisSentinelConfiguration sentinels) {
    RedisURI uri = withServerSettings(LettuceConverters.sentinelConfigurationToRedisURI(sentinels));
    uri.getSentinels().forEach(this::applyTransport);
    client
        .getRedisCredentialsProviderFactory()
        .map(providers -> providers.createSentinelCredentialsProvider(sentinels))
        .ifPresent(
            provider -> uri.getSentinels().forEach(node -> node.setCredentialsProvider(provider)));
    return uri;
  }

  private RedisURI withServerSettings(RedisURI uri) {
    applyTransport(uri);
    uri.setDatabase(factory.getDatabase());
    client
        .getRedisCredentialsProviderFactory()
        .map(providers -> providers.createCredentialsProvider(servers))
        .ifPresent(uri::setCredentialsProvider);
    return uri;
  }

  private void applyTransport(RedisURI uri) {
    uri.setSsl(client.isUseSsl());
    uri.setVerifyPeer(client.getVerifyMode());
    uri.setStartTls(client.isStartTls());
    uri.setTimeout(client.getCommandTimeout());
    client.getClientName().ifPresent(uri::setClientName);
  }
}
