// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulRedisConnection;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;

/**
 * Keeps all connections of a store on one primary.
 *
 * <p>A former primary can stay writable after a failover, so a store with connections to both
 * servers could grant a lock twice. Every connection is therefore admitted here before its first
 * call. When the primary changes, all admitted connections are closed, which fails their calls in
 * flight and discards late replies.
 *
 * <p>Each change starts a new generation. A connection attempt from an earlier generation may have
 * used an outdated address, so it cannot move the store back.
 */
final class PrimaryTracker {

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryTracker.class);

  private record Origin(Address address, long generation) {}

  private final PrimaryChanges changes = new PrimaryChanges();

  // All mutable state is guarded by this.
  private final IdentityHashMap<StatefulRedisConnection<?, ?>, Origin> candidates =
      new IdentityHashMap<>();
  private final List<StatefulRedisConnection<?, ?>> admitted = new ArrayList<>();
  private @Nullable Address address;
  private @Nullable String runId;
  private long generation;
  private boolean inDoubt;

  Flux<String> changes() {
    return changes.asFlux();
  }

  synchronized long generation() {
    return generation;
  }

  /** Records where a new connection leads, and the generation in which its attempt started. */
  synchronized void opened(
      StatefulRedisConnection<?, ?> connection, Address target, long startedIn) {
    candidates.keySet().removeIf(each -> !each.isOpen());
    candidates.put(connection, new Origin(target, startedIn));
  }

  /**
   * Admits a connection, and moves the store if the connection reached a different server.
   *
   * @param serverId the server's {@code run_id}, or null if it is not revealed
   * @throws RedisException if the connection is closed or may lead to a former primary
   */
  void admit(StatefulRedisConnection<?, ?> connection, @Nullable String serverId) {
    Origin origin;
    List<StatefulRedisConnection<?, ?>> former = null;
    synchronized (this) {
      origin = candidates.remove(connection);
      if (origin == null || !connection.isOpen()) {
        throw new RedisException("Connection lost as soon as it was opened");
      }
      boolean moved = address != null && !isCurrent(origin.address, serverId);
      if (origin.generation != generation && (moved || inDoubt || serverId == null)) {
        throw new RedisException("The primary changed while the connection was being opened");
      }
      if (moved) {
        former = nextGeneration();
      }
      address = origin.address;
      runId = moved || serverId != null ? serverId : runId;
      inDoubt = false;
      admitted.removeIf(each -> !each.isOpen());
      admitted.add(connection);
    }
    if (former != null) {
      announce(origin.address, former);
    }
  }

  private boolean isCurrent(Address target, @Nullable String serverId) {
    return (runId != null && serverId != null)
        ? runId.equals(serverId)
        : !inDoubt && target.equals(address);
  }

  /** Moves the store to a primary that the Sentinels have named. */
  void moveTo(Address target) {
    List<StatefulRedisConnection<?, ?>> former;
    synchronized (this) {
      former = nextGeneration();
      if (address == null) {
        return; // no call has been sent yet
      }
      address = target;
      runId = null;
    }
    announce(target, former);
  }

  /** Records that the address may now lead to another server. The next connection decides. */
  synchronized void doubt() {
    generation++;
    inDoubt = true;
  }

  synchronized boolean isInDoubt() {
    return inDoubt;
  }

  /** Closes all connections because their server could not be confirmed as the only primary. */
  void leave(Throwable reason) {
    List<StatefulRedisConnection<?, ?>> former;
    synchronized (this) {
      if (admitted.isEmpty()) {
        return;
      }
      former = nextGeneration();
      inDoubt = true;
    }
    CompletableFuture<Void> unused = close(former);
    SharedTimer.now(
        () ->
            LOG.warn(
                "Locking is suspended until the Redis primary is confirmed: {}",
                reason.getMessage()));
  }

  private List<StatefulRedisConnection<?, ?>> nextGeneration() {
    generation++;
    List<StatefulRedisConnection<?, ?>> former = List.copyOf(admitted);
    admitted.clear();
    return former;
  }

  /** Waits for the connections to close, so that no grant is delivered after the announcement. */
  private void announce(Address target, List<StatefulRedisConnection<?, ?>> former) {
    CompletableFuture<?> unused =
        close(former)
            .whenCompleteAsync(
                (closed, e) -> {
                  LOG.info("The Redis primary changed or restarted; locks now use {}", target);
                  changes.publish(target);
                },
                SharedTimer::now);
  }

  private static CompletableFuture<Void> close(List<StatefulRedisConnection<?, ?>> connections) {
    return CompletableFuture.allOf(
        connections.stream()
            .filter(StatefulRedisConnection::isOpen)
            .map(StatefulRedisConnection::closeAsync)
            .toArray(CompletableFuture<?>[]::new));
  }
}
