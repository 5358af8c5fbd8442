// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.monolock.test.Certificates;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ReplicaPair;
import io.monolock.test.ServerNode;
import java.util.List;
import java.util.Set;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithAuthentication;
import org.springframework.data.redis.connection.RedisConfiguration.WithDatabaseIndex;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;

/**
 * Redis servers that accept only an ACL user, so that a client with the wrong credentials or TLS
 * setting cannot connect.
 *
 * @param seeds the servers or Sentinels that a client is configured with
 * @param servers all data servers
 */
record SecuredRedis(
    Topology topology,
    List<RedisServer> seeds,
    List<RedisServer> servers,
    String primaryName,
    Runnable stop) {

  static final String USER = "orders";
  static final String PASSWORD = "server-secret";
  static final String SENTINEL_USER = "discovery";
  static final String SENTINEL_PASSWORD = "sentinel-secret";

  enum Topology {
    STANDALONE,
    REPLICA_LIST,
    SENTINEL,
    CLUSTER
  }

  static SecuredRedis start(Topology topology) {
    return switch (topology) {
      case STANDALONE -> {
        RedisServer server = RedisServer.builder().tls().start();
        yield new SecuredRedis(
            topology, secure(List.of(server), USER, PASSWORD), List.of(server), "", server::close);
      }
      case REPLICA_LIST -> {
        ReplicaPair pair = ReplicaPair.start();
        yield new SecuredRedis(
            topology,
            secure(List.of(pair.replica(), pair.primary()), USER, PASSWORD),
            List.of(pair.replica(), pair.primary()),
            "",
            pair::close);
      }
      case SENTINEL -> {
        RedisSentinels group = RedisSentinels.start();
        secure(servers(group.nodes()), USER, PASSWORD);
        yield new SecuredRedis(
            topology,
            secure(servers(group.sentinels()), SENTINEL_USER, SENTINEL_PASSWORD),
            servers(group.nodes()),
            group.masterName(),
            group::close);
      }
      case CLUSTER -> {
        RedisCluster cluster = RedisCluster.start(RedisServer.builder().tls());
        yield new SecuredRedis(
            topology,
            secure(servers(cluster.nodes()), USER, PASSWORD).subList(0, 2),
            servers(cluster.nodes()),
            "",
            cluster::close);
      }
    };
  }

  private static List<RedisServer> servers(List<ServerNode> nodes) {
    return nodes.stream().map(ServerNode::server).toList();
  }

  private static List<RedisServer> secure(List<RedisServer> servers, String user, String password) {
    for (RedisServer server : servers) {
      server.command("ACL", "SETUSER", user, "on", ">" + password, "~*", "&*", "+@all");
      server.command("ACL", "SETUSER", "default", "resetpass");
    }
    return servers;
  }

  boolean tls() {
    return seeds.get(0).uri().startsWith("rediss:");
  }

  int database() {
    return topology == Topology.CLUSTER ? 0 : 3;
  }

  List<String> addresses() {
    return seeds.stream().map(seed -> seed.host() + ":" + seed.port()).toList();
  }

  String url() {
    return "%s://%s:%s@%s/%d"
        .formatted(tls() ? "rediss" : "redis", USER, PASSWORD, addresses().get(0), database());
  }

  static SslBundle bundle() {
    return SslBundle.of(
        new PemSslStoreBundle(
            null,
            PemSslStoreDetails.forCertificate("file:" + Certificates.ofServers().authority())));
  }

  /** The {@code spring.data.redis} properties for the address and database, without that prefix. */
  String[] addressProperties() {
    String nodes = String.join(",", addresses());
    String database = "database=" + database();
    return switch (topology) {
      case STANDALONE ->
          new String[] {"host=" + seeds.get(0).host(), "port=" + seeds.get(0).port(), database};
      case REPLICA_LIST -> new String[] {"masterreplica.nodes=" + nodes, database};
      case SENTINEL ->
          new String[] {"sentinel.master=" + primaryName, "sentinel.nodes=" + nodes, database};
      case CLUSTER -> new String[] {"cluster.nodes=" + nodes};
    };
  }

  RedisConfiguration configuration() {
    RedisServer first = seeds.get(0);
    RedisConfiguration configuration =
        switch (topology) {
          case STANDALONE -> new RedisStandaloneConfiguration(first.host(), first.port());
          case REPLICA_LIST ->
              new RedisStaticMasterReplicaConfiguration(first.host(), first.port())
                  .node(seeds.get(1).host(), seeds.get(1).port());
          case SENTINEL -> new RedisSentinelConfiguration(primaryName, Set.copyOf(addresses()));
          case CLUSTER -> new RedisClusterConfiguration(addresses());
        };
    ((WithAuthentication) configuration).setUsername(USER);
    ((WithAuthentication) configuration).setPassword(PASSWORD);
    if (configuration instanceof WithDatabaseIndex indexed) {
      indexed.setDatabase(database());
    }
    if (configuration instanceof RedisSentinelConfiguration sentinels) {
      sentinels.setSentinelUsername(SENTINEL_USER);
      sentinels.setSentinelPassword(SENTINEL_PASSWORD);
    }
    return configuration;
  }

  DataRedisConnectionDetails connectionDetails() {
    List<DataRedisConnectionDetails.Node> nodes =
        seeds.stream()
            .map(seed -> new DataRedisConnectionDetails.Node(seed.host(), seed.port()))
            .toList();
    return new DataRedisConnectionDetails() {
      @Override
      public String getUsername() {
        return USER;
      }

      @Override
      public String getPassword() {
        return PASSWORD;
      }

      @Override
      public SslBundle getSslBundle() {
        return tls() ? bundle() : null;
      }

      @Override
      public Standalone getStandalone() {
        return Standalone.of(nodes.get(0).host(), nodes.get(0).port(), database());
      }

      @Override
      public Cluster getCluster() {
        return topology == Topology.CLUSTER ? () -> nodes : null;
      }

      @Override
      public MasterReplica getMasterReplica() {
        return topology == Topology.REPLICA_LIST ? () -> nodes : null;
      }

      @Override
      public Sentinel getSentinel() {
        return topology == Topology.SENTINEL
            ? new SentinelDetails(database(), primaryName, nodes, SENTINEL_USER, SENTINEL_PASSWORD)
            : null;
      }
    };
  }

  private record SentinelDetails(
      int getDatabase,
      String getMaster,
      List<DataRedisConnectionDetails.Node> getNodes,
      String getUsername,
      String getPassword)
      implements DataRedisConnectionDetails.Sentinel {}
}
