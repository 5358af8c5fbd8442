// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisException;
import io.monolock.test.ServerNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Polls which keys each server is the primary for, and records when a new primary may have lost
 * writes of the former one.
 *
 * <p>Failovers are observed, not derived from injected faults, because a broken connection or a
 * busy machine also causes them. A paused server does not reply and keeps its last state: it may
 * still execute commands that it received before it learns of the new primary.
 */
final class FailoverMonitor implements AutoCloseable {

  private static final long POLL_INTERVAL_NANOS = 20_000_000;
  private static final long TIMEOUT_NANOS = 10_000_000_000L;

  private final Map<ServerNode, NodeState> states = new HashMap<>();
  private final Map<String, ServerNode> lastPrimaries = new HashMap<>();
  private final List<LossyFailover> lossy = new ArrayList<>();

  /** The former primaries of each failover. */
  private final List<List<NodeState>> formerPrimaries = new ArrayList<>();

  private final Function<ServerNode, Set<String>> ownedKeys;
  private volatile boolean isClosed;

  /** The state of a node at its last reply. */
  private static final class NodeState {

    private final String name;
    private final ReplicaMonitor replicas;
    private Set<String> keys = Set.of();
    private long seenAt = System.nanoTime();
    private long observations;
    private boolean isGraceful;

    NodeState(String name, int replicas) {
      this.name = name;
      this.replicas = new ReplicaMonitor(replicas);
    }
  }

  private FailoverMonitor(Function<ServerNode, Set<String>> ownedKeys) {
    this.ownedKeys = ownedKeys;
  }

  /**
   * Starts polling.
   *
   * @param nodes all nodes that may become a primary; they must be running and settled
   * @param replicas the number of replicas that each primary should have
   * @param ownedKeys returns the keys for which a node considers itself the primary
   */
  static FailoverMonitor start(
      List<ServerNode> nodes, int replicas, Function<ServerNode, Set<String>> ownedKeys) {
    FailoverMonitor monitor = new FailoverMonitor(ownedKeys);
    for (ServerNode node : nodes) {
      NodeState state = new NodeState("node " + (nodes.indexOf(node) + 1), replicas);
      state.keys = ownedKeys.apply(node);
      state.keys.forEach(key -> monitor.lastPrimaries.put(key, node));
      monitor.states.put(node, state);
    }
    nodes.forEach(monitor::startObserving);
    return monitor;
  }

  private void startObserving(ServerNode node) {
    Thread thread = new Thread(() -> observeForever(node), "chaos-failovers");
    thread.setDaemon(true);
    thread.start();
  }

  /** Returns the lossy failovers so far. */
  synchronized List<LossyFailover> lossy() {
    return IntStream.range(0, lossy.size())
        .mapToObj(i -> lossy.get(i).with(unprotected(formerPrimaries.get(i))))
        .toList();
  }

  private static List<LossyFailover.Period> unprotected(List<NodeState> nodes) {
    return nodes.stream().flatMap(node -> node.replicas.unprotected().stream()).toList();
  }

  /** Ends the open failovers now, although the former primary may still accept writes. */
  synchronized void endNow() {
    long now = System.nanoTime();
    lossy.replaceAll(each -> each.until() == LossyFailover.ONGOING ? each.endedAt(now) : each);
  }

  /** Waits until all servers agree on one primary per key. */
  void awaitEnd() {
    long end = System.nanoTime() + TIMEOUT_NANOS;
    while (lossy().stream().anyMatch(failover -> failover.until() == LossyFailover.ONGOING)) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException(
            "Each key must have one primary, but these failovers are recorded: " + lossy());
      }
      LockSupport.parkNanos(POLL_INTERVAL_NANOS);
    }
  }

  /** Runs a change that makes a node the primary of keys without losing writes. */
  void runGracefully(ServerNode node, Runnable change) {
    setGraceful(node, true);
    try {
      change.run();
    } finally {
      long observations = observations(node);
      // the next poll may have started before the change ended
      while (!isClosed && node.server().isRunning() && observations(node) < observations + 2) {
        LockSupport.parkNanos(POLL_INTERVAL_NANOS);
      }
      setGraceful(node, false);
    }
  }

  private synchronized void setGraceful(ServerNode node, boolean isGraceful) {
    state(node).isGraceful = isGraceful;
  }

  private synchronized long observations(ServerNode node) {
    return state(node).observations;
  }

  private NodeState state(ServerNode node) {
    NodeState state = states.get(node);
    if (state == null) {
      throw new IllegalArgumentException("node must be observed, was " + node);
    }
    return state;
  }

  private void observeForever(ServerNode node) {
    while (!isClosed) {
      long before = System.nanoTime();
      Poll poll = poll(node);
      if (poll != null) {
        onPolled(node, poll, before, System.nanoTime());
      }
      LockSupport.parkNanos(POLL_INTERVAL_NANOS);
    }
  }

  private record Poll(Set<String> keys, String replication) {}

  private @Nullable Poll poll(ServerNode node) {
    if (!node.server().isRunning()) {
      return new Poll(Set.of(), "");
    }
    try {
      return new Poll(
          ownedKeys.apply(node),
          String.valueOf(node.server().commandAsString("INFO", "replication")));
    } catch (RedisException | IllegalStateException e) {
      return null;
    }
  }

  private synchronized void onPolled(ServerNode node, Poll poll, long sentAt, long repliedAt) {
    NodeState state = state(node);
    state.replicas.onPolled(poll.replication, state.seenAt, repliedAt);
    Set<String> keys = poll.keys;
    Set<String> gained = new HashSet<>(keys);
    gained.removeAll(state.keys);
    if (!state.isGraceful) {
      gained.removeIf(key -> node.equals(lastPrimaries.get(key)));
      if (!gained.isEmpty()) {
        lossy.add(
            new LossyFailover(gained, state.seenAt, LossyFailover.ONGOING, state.name, List.of()));
        formerPrimaries.add(
            gained.stream()
                .map(lastPrimaries::get)
                .filter(Objects::nonNull)
                .distinct()
                .map(this::state)
                .toList());
      }
    }
    state.keys = keys;
    state.seenAt = sentAt;
    state.observations++;
    updatePrimaries();
    lossy.replaceAll(
        failover ->
            failover.until() == LossyFailover.ONGOING
                    && failover.keys().stream().allMatch(this::hasOnePrimary)
                ? failover.endedAt(repliedAt)
                : failover);
  }

  private void updatePrimaries() {
    lastPrimaries.replaceAll(
        (key, last) -> {
          List<ServerNode> primaries = primariesOf(key).toList();
          return primaries.size() == 1 ? primaries.get(0) : last;
        });
  }

  private boolean hasOnePrimary(String key) {
    return primariesOf(key).count() == 1;
  }

  private Stream<ServerNode> primariesOf(String key) {
    return states.entrySet().stream()
        .filter(each -> each.getValue().keys.contains(key))
        .map(Map.Entry::getKey);
  }

  @Override
  public void close() {
    isClosed = true;
  }
}
