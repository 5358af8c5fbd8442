// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.StaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisSocketConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConverters;
import org.springframework.util.ReflectionUtils;

/** Derives the URIs and options that a {@link LettuceConnectionFactory} connects with. */
final class LettuceSettings implements FactorySettings {

  private final LettuceConnectionFactory factory;
  private final LettuceClientConfiguration client;
  private final @Nullable RedisConfiguration configurationField;
  private final RedisConfiguration servers;

  LettuceSettings(LettuceConnectionFactory factory) {
    this.factory = factory;
    this.client = factory.getClientConfiguration();
    this.configurationField = readConfigurationField(factory);
    this.servers =
        Stream.of(
                factory.getSentinelConfiguration(),
                factory.getClusterConfiguration(),
                factory.getSocketConfiguration(),
                configurationField)
            .filter(Objects::nonNull)
            .findFirst()
            .orElseGet(factory::getStandaloneConfiguration);
  }

  /** No getter returns a replica list, or the username of a configuration created from a URI. */
  private static @Nullable RedisConfiguration readConfigurationField(
      LettuceConnectionFactory factory) {
    Field field =
        ReflectionUtils.findField(
            LettuceConnectionFactory.class, "configuration", RedisConfiguration.class);
    return field != null && field.trySetAccessible()
        ? (RedisConfiguration) ReflectionUtils.getField(field, factory)
        : null;
  }

  /** Returns a value that changes when the factory or its mutable configuration is modified. */
  List<?> state() {
    return Arrays.asList(
        factory.getHostName(),
        factory.getPort(),
        factory.getDatabase(),
        factory.getPassword(),
        client.isUseSsl(),
        servers.hashCode());
  }

  @Override
  public @Nullable String uncertainty() {
    if (configurationField == null) {
      return "LettuceConnectionFactory.configuration cannot be read, and the getters omit replica"
          + " lists and the username in a URI";
    }
    return FactorySettings.findOverride(
        factory, LettuceConnectionFactory.class, "createClient", "doCreateConnectionProvider");
  }

  @Override
  public RedisAccess access() {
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
    if (servers instanceof RedisSocketConfiguration socket) {
      RedisURI uri = withLogin(RedisURI.Builder.socket(socket.getSocket()).build());
      uri.setSsl(false); // as in Spring Data Redis
      return List.of(uri);
    }
    return List.of(server(factory.getHostName(), factory.getPort()));
  }

  private RedisURI server(String host, int port) {
    return withLogin(RedisURI.create(host, port));
  }

  private RedisURI withLogin(RedisURI uri) {
    String username =
        RedisConfiguration.getUsernameOrElse(
            servers, () -> factory.getStandaloneConfiguration().getUsername());
    Uris.authenticate(uri, username, factory.getPassword());
    return withServerSettings(uri);
  }

  private RedisURI sentinels(RedisSentinelConfiguration sentinels) {
    RedisURI uri =
        withServerSettings(
            Uris.withStaticCredentials(
                LettuceConverters.sentinelConfigurationToRedisURI(sentinels)));
    uri.getSentinels().forEach(this::applyTransport);
    Login.ofSentinels(client, sentinels)
        .ifPresent(login -> uri.getSentinels().forEach(login::applyTo));
    return uri;
  }

  private RedisURI withServerSettings(RedisURI uri) {
    applyTransport(uri);
    uri.setDatabase(factory.getDatabase());
    Login.ofServers(client, servers).ifPresent(login -> login.applyTo(uri));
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
