// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.util.DefaultLocale;

@Tag("thorough")
class RedisSentinelsTest {

  private static RedisSentinels sentinels;

  @BeforeAll
  static void start() {
    long start = System.nanoTime();
    sentinels = RedisSentinels.start();
    System.out.printf("Sentinels are ready after %d ms%n", (System.nanoTime() - start) / 1_000_000);
  }

  @AfterAll
  static void close() {
    sentinels.close();
  }

  @BeforeEach
  void reset() {
    sentinels.reset();
  }

  @Test
  void sentinelsKnowPrimaryAndReplicas() {
    ServerNode primary = sentinels.master();
    assertThat(sentinels.nodes()).hasSize(3).contains(primary);
    assertThat(sentinels.replicas()).hasSize(2).doesNotContain(primary);
    assertThat(sentinels.uris()).hasSize(3).contains(primary.uri());
    for (ServerNode sentinel : sentinels.sentinels()) {
      assertThat(
              sentinel
                  .server()
                  .command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", sentinels.masterName()))
          .isEqualTo(List.of("127.0.0.1", "" + primary.port()));
    }
  }

  @Test
  @DefaultLocale("tr-TR-u-nu-arab")
  void startsUnderLocaleWithArabicDigits() {
    try (RedisSentinels other = RedisSentinels.start()) {
      assertThat(other.replicas()).hasSize(2);
    }
  }

  @Test
  void uriNamesSentinelsAndPrimary() {
    List<ServerNode> nodes = sentinels.sentinels();
    assertThat(sentinels.uri())
        .isEqualTo(
            "redis-sentinel://127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d#monolock",
            nodes.get(0).port(), nodes.get(1).port(), nodes.get(2).port());
  }

  @Test
  void replicasFollowPrimary() {
    sentinels.master().server().command("SET", "key", "value");
    for (ServerNode replica : sentinels.replicas()) {
      assertThat(sentinels.master().server().commandAsLong("WAIT", "2", "5000")).isEqualTo(2);
      assertThat(replica.server().command("GET", "key")).isEqualTo("value");
      assertThatThrownBy(() -> replica.server().command("SET", "key", "other"))
          .hasMessageStartingWith("READONLY");
    }
  }

  @Test
  void killedPrimaryIsReplacedAndRejoinsAsReplica() {
    ServerNode former = sentinels.killMaster();
    assertThat(former.server().isRunning()).isFalse();
    assertThat(sentinels.master()).isSameAs(former);
    sentinels.awaitSettled();
    ServerNode primary = sentinels.master();
    assertThat(primary).isNotSameAs(former);
    assertThat(primary.server().command("SET", "key", "value")).isEqualTo("OK");
    sentinels.restart(former);
    assertThat(sentinels.master()).isSameAs(primary);
    assertThat(former.server().command("GET", "key")).isEqualTo("value");
  }

  @Test
  void manualFailoverKeepsDataAndDemotesFormerPrimary() {
    ServerNode former = sentinels.master();
    former.server().command("SET", "key", "value");
    assertThat(former.server().commandAsLong("WAIT", "2", "5000")).isEqualTo(2);
    long pid = former.server().pid();
    sentinels.failOver();
    assertThat(sentinels.master()).isNotSameAs(former);
    assertThat(sentinels.master().server().command("GET", "key")).isEqualTo("value");
    assertThat(former.server().pid()).isEqualTo(pid);
    assertThatThrownBy(() -> former.server().command("SET", "key", "other"))
        .hasMessageStartingWith("READONLY");
  }

  @Test
  void restartedReplicaStaysReplica() {
    ServerNode replica = sentinels.replicas().get(0);
    replica.server().kill();
    sentinels.awaitSettled();
    replica.server().restart();
    assertThatThrownBy(() -> replica.server().command("SET", "key", "value"))
        .hasMessageMatching("(READONLY|MASTERDOWN).*");
    sentinels.awaitSettled();
  }

  @Test
  void restartedSentinelLearnsNewPrimary() {
    ServerNode sentinel = sentinels.sentinels().get(0);
    sentinel.server().kill();
    sentinels.failOver();
    sentinels.restart(sentinel);
    assertThat(
            sentinel
                .server()
                .command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", sentinels.masterName()))
        .isEqualTo(List.of("127.0.0.1", "" + sentinels.master().port()));
  }

  @Test
  void groupHasNoPrimaryWithoutSentinelMajority() {
    sentinels.sentinels().get(0).server().pause();
    sentinels.sentinels().get(1).server().kill();
    ServerNode primary = sentinels.nodes().get(0);
    assertThatThrownBy(() -> sentinels.master())
        .isInstanceOf(IllegalStateException.class)
        .hasMessageStartingWith("Two sentinels must agree on a master, say ");
    sentinels.nodes().forEach(node -> node.server().pause());
    assertThatThrownBy(() -> sentinels.awaitSettled(Duration.ofSeconds(2)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageMatching(
            "The servers and their sentinels must be settled within PT2S, but the master .* does"
                + " not run.*");
    assertThat(primary.server().isRunning()).isTrue();
  }

  @Test
  void clientsAndSentinelsUseOnlyProxyAddresses() {
    try (RedisSentinels proxied =
        RedisSentinels.startBehindProxies(RedisServer.builder().config("requirepass", "secret"))) {
      ServerNode former = proxied.master();
      assertThat(proxied.uri()).contains(":" + proxied.sentinels().get(0).proxy().port());
      assertThat(proxied.uris().get(0)).isEqualTo(proxied.nodes().get(0).proxy().uri());
      former.proxy().refuse();
      former.proxy().cut();
      proxied.awaitNewMaster(former);
      RedisServer sentinel = proxied.sentinels().get(0).server();
      // Two Sentinels agree by now, but this one may be the third.
      await()
          .until(
              () -> sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", proxied.masterName()),
              address ->
                  address.equals(List.of("127.0.0.1", "" + proxied.master().proxy().port())));
      assertThat(former.server().command("SET", "key", "value")).isEqualTo("OK");
      former.proxy().accept();
      proxied.awaitSettled();
      assertThatThrownBy(() -> former.server().command("SET", "key", "value"))
          .hasMessageStartingWith("READONLY");
    }
  }

  @Test
  void closeStopsAllServersAndDeletesFiles() {
    RedisSentinels closed = RedisSentinels.start(RedisServer.builder().version("6.2"));
    closed.close();
    closed.close();
    assertThat(closed.servers()).hasSize(6);
    for (RedisServer server : closed.servers()) {
      assertThat(server.version()).startsWith("6.2.");
      assertThat(server.isRunning()).isFalse();
      assertThat(server.logFile().getParent()).doesNotExist();
    }
  }
}
