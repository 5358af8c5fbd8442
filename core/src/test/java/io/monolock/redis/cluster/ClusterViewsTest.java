// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.monolock.redis.connection.RedisNode;
import io.monolock.redis.connection.StoreEvents;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.support.Address;
import io.monolock.redis.waiting.WakeUps;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Which of the cluster views that nodes report may change the slot map. */
class ClusterViewsTest {

  private static final Address ONE = new Address("one", 6379);
  private static final Address TWO = new Address("two", 6379);

  private static final SlotMap BEFORE_FAILOVER =
      view("a one:6379 master - 0 0 1 connected 0-16383", "b two:6379 slave a 0 0 1 connected");
  private static final SlotMap AFTER_FAILOVER =
      view(
          "a one:6379 master,fail - 0 0 1 connected",
          "b two:6379 master - 0 0 2 connected 0-16383");
  private static final SlotMap OTHER_CLUSTER = view("x two:6379 master - 0 0 9 connected 0-16383");

  private static SlotMap view(String... nodes) {
    return SlotMap.of(ClusterPartitionParser.parse(String.join("\n", nodes)));
  }

  private static List<SlotMap> refresh(Address seed, Map<Address, Mono<SlotMap>> replies) {
    return ClusterRefresh.of(BEFORE_FAILOVER, List.of(TWO, ONE), List.of(seed), replies::get)
        .collectList()
        .block(Duration.ofSeconds(60));
  }

  @Test
  void promotionIsAccepted() {
    assertThat(BEFORE_FAILOVER.replacedBy(AFTER_FAILOVER).owners()).containsExactly(TWO);
  }

  /**
   * Such a view does not dismiss the former primary, whose dismissal would also wake the waiters.
   */
  @Test
  void promotionShownOnlyByLaterReplyWakesWaiters() {
    CompletableFuture<Void> woken = new CompletableFuture<>();
    ClusterMonitor monitor =
        new ClusterMonitor(
            current -> Flux.just(BEFORE_FAILOVER, AFTER_FAILOVER),
            address ->
                new RedisNode(
                    attempt -> new CompletableFuture<>(),
                    () -> GrantRules.DEFAULT,
                    new WakeUps(),
                    key -> true,
                    new StoreEvents(),
                    "node"),
            () -> woken.complete(null),
            new StoreEvents());

    monitor.refresh();

    assertThat(woken).succeedsWithin(Duration.ofSeconds(30));
    monitor.close().block(Duration.ofSeconds(60));
  }

  @Test
  void partitionedFormerPrimaryDoesNotRegainItsSlots() {
    assertThat(AFTER_FAILOVER.replacedBy(BEFORE_FAILOVER).owners()).containsExactly(TWO);
  }

  @Test
  void higherEpochOfOtherClusterIsIgnored() {
    assertThat(BEFORE_FAILOVER.mergedWith(OTHER_CLUSTER).owners()).containsExactly(ONE);
  }

  @Test
  void knownAddressThatLeadsToAnotherClusterIsIgnored() {
    assertThat(
            refresh(
                ONE,
                Map.of(
                    ONE, Mono.error(new IllegalStateException()), TWO, Mono.just(OTHER_CLUSTER))))
        .isEmpty();
  }

  @Test
  void seedOfOtherClusterIsIgnoredWhileKnownClusterReplies() {
    assertThat(refresh(TWO, Map.of(ONE, Mono.just(BEFORE_FAILOVER), TWO, Mono.just(OTHER_CLUSTER))))
        .containsExactly(BEFORE_FAILOVER);
  }

  @Test
  void seedReplacesAClusterThatIsGone() {
    assertThat(
            refresh(
                TWO,
                Map.of(
                    ONE, Mono.error(new IllegalStateException()), TWO, Mono.just(OTHER_CLUSTER))))
        .containsExactly(OTHER_CLUSTER);
  }
}
