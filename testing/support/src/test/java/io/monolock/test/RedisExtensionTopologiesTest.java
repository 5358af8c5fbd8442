// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.platform.testkit.engine.EngineTestKit;

/** Injection of multi-server topologies as parameters. */
@Tag("thorough")
class RedisExtensionTopologiesTest {

  @Nested
  @ExtendWith(RedisExtension.class)
  class AllTopologies {

    private final RedisCluster cluster;
    private final RedisSentinels sentinels;
    private final RedisMasters masters;

    AllTopologies(RedisCluster cluster, RedisSentinels sentinels, RedisMasters masters) {
      this.cluster = cluster;
      this.sentinels = sentinels;
      this.masters = masters;
    }

    @Test
    void constructorAndMethodsShareTopologies(
        RedisCluster sameCluster, RedisSentinels sameSentinels, RedisMasters sameMasters) {
      assertThat(sameCluster).isSameAs(cluster);
      assertThat(sameSentinels).isSameAs(sentinels);
      assertThat(sameMasters).isSameAs(masters);
    }

    @Test
    void redisMastersHasThreeServersByDefault() {
      assertThat(masters.nodes()).hasSize(3);
    }

    @RepeatedTest(2)
    void eachTestStartsWithAnEmptyCluster() {
      RedisServer owner = cluster.ownerOf("key").server();
      assertThat(owner.command("GET", "key")).isNull();
      owner.command("SET", "key", "value");
      owner.configure("maxmemory", "1");
    }

    @RepeatedTest(2)
    void eachTestStartsWithAllClusterNodesRunning() {
      assertThat(cluster.nodes()).allMatch(node -> node.server().isAwake());
      ServerNode owner = cluster.ownerOf("key");
      assertThat(cluster.replicasOf(owner)).hasSize(1);
      cluster.replicasOf(owner).get(0).server().pause();
      owner.server().kill();
    }

    @RepeatedTest(2)
    void eachTestStartsWithEmptyRunningSentinelGroup() {
      assertThat(sentinels.nodes()).allMatch(node -> node.server().isAwake());
      RedisServer primary = sentinels.master().server();
      assertThat(primary.command("GET", "key")).isNull();
      primary.command("SET", "key", "value");
      sentinels.replicas().get(0).server().kill();
      sentinels.sentinels().get(0).server().kill();
    }

    @RepeatedTest(2)
    void eachTestStartsWithEmptyRunningPrimaries() {
      for (ServerNode node : masters.nodes()) {
        assertThat(node.server().command("GET", "key")).isNull();
        node.server().command("SET", "key", "value");
      }
      masters.node(0).server().kill();
      masters.node(1).server().pause();
    }
  }

  @RedisSetup(version = "6.2", behindProxies = true, masters = 2)
  interface OldServersBehindProxies {}

  @Nested
  class CustomSetup {

    @Test
    void redisSetupAnnotationIsApplied() {
      EngineTestKit.engine("junit-jupiter")
          .selectors(selectClass(WithInheritedSetup.class))
          .execute()
          .testEvents()
          .assertStatistics(statistics -> statistics.succeeded(3).failed(0));
    }
  }

  @ExtendWith(RedisExtension.class)
  static class WithInheritedSetup implements OldServersBehindProxies {

    @Test
    void singleServerHasConfiguredVersion(RedisServer server) {
      assertThat(server.version()).startsWith("6.2.");
    }

    @RepeatedTest(2)
    void serversHaveConfiguredCountVersionAndProxies(RedisMasters masters) throws Exception {
      assertThat(masters.nodes()).hasSize(2);
      ServerNode node = masters.node(0);
      assertThat(node.server().version()).startsWith("6.2.");
      try (PlainClient client = new PlainClient(node.proxy().port())) {
        assertThat(client.request("PING")).isEqualTo("+PONG");
      }
      node.proxy().refuse();
    }
  }

  private static RedisMasters failed;

  @Test
  void failedTestPrintsAndKeepsAllLogs() throws Exception {
    PrintStream original = System.err;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      EngineTestKit.engine("junit-jupiter").selectors(selectClass(Failing.class)).execute();
    } finally {
      System.setErr(original);
    }
    for (RedisServer server : failed.servers()) {
      assertThat(server.isRunning()).isFalse();
      assertThat(printed.toString(StandardCharsets.UTF_8))
          .contains("port " + server.port(), server.logFile().toString());
      assertThat(server.logFile()).content().contains("Ready to accept connections");
      Files.delete(server.logFile());
    }
  }

  @ExtendWith(RedisExtension.class)
  static class Failing {

    @Test
    void fails(RedisMasters masters) {
      failed = masters;
      fail("on purpose");
    }
  }
}
