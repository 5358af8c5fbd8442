// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.monolock.redis.connection.RedisNode;
import io.monolock.redis.connection.StoreEvents;
import io.monolock.redis.connection.Topology.Purpose;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.support.SharedTimer;
import io.monolock.redis.waiting.WakeUps;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Sinks;

/** Calls that arrive while a finished refresh resumes the calls that waited for it. */
class RefreshOrderTest {

  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final SlotMap VIEW =
      SlotMap.of(ClusterPartitionParser.parse("a one:6379 master - 0 0 1 connected 0-16383"));

  private final List<Sinks.One<SlotMap>> replies = new CopyOnWriteArrayList<>();
  private final List<String> ended = new CopyOnWriteArrayList<>();

  /** No connection ever opens, so closing ends the calls in the order in which they queued. */
  private final ClusterMonitor monitor =
      new ClusterMonitor(
          current -> {
            Sinks.One<SlotMap> reply = Sinks.one();
            replies.add(reply);
            return reply.asMono().flux();
          },
          address ->
              new RedisNode(
                  attempt -> new CompletableFuture<>(),
                  () -> GrantRules.DEFAULT,
                  new WakeUps(),
                  key -> true,
                  new StoreEvents(),
                  "node"),
          () -> {},
          new StoreEvents());

  @AfterEach
  void close() {
    monitor.close().block(LIMIT);
  }

  private void call(String name) {
    new SlotRoute(monitor, 0, Purpose.ANY).open(System.nanoTime(), (open, e) -> ended.add(name));
  }

  /** Waits for the subscriber, so that the test's thread delivers the reply. */
  private Sinks.One<SlotMap> nextReply() {
    await().until(() -> !replies.isEmpty());
    SharedTimer.delay(Duration.ZERO).block(LIMIT);
    return replies.remove(0);
  }

  @Test
  void newCallStaysBehindResumedCallsAfterAnotherRefreshHasBegun() {
    monitor
        .refresh()
        .whenDone(
            (done, e) -> {
              monitor.refresh();
              call("second");
            });
    call("first");

    nextReply().tryEmitValue(VIEW).orThrow();
    close();

    assertThat(ended).containsExactly("first", "second");
  }

  @Test
  void callTimesOutAfterAnotherRefreshHasBegun() {
    monitor
        .refresh()
        .whenDone(
            (done, e) -> {
              monitor.refresh();
              monitor.onTimeout(Duration.ZERO);
            });
    call("overdue");

    nextReply().tryEmitValue(VIEW).orThrow();

    assertThat(ended).containsExactly("overdue");
  }

  @Test
  void callToKnownOwnerDoesNotJoinFailedRefresh() {
    monitor.refresh();
    nextReply().tryEmitValue(VIEW).orThrow();
    monitor.refresh().whenDone((done, e) -> call("retry"));

    nextReply().tryEmitError(new IllegalStateException("unreachable")).orThrow();

    assertThat(ended).isEmpty();
  }
}
