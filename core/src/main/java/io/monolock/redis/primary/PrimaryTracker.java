// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.connection.ConnectionEvents;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.policy.Decision;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.primary.policy.Observation.Connected;
import io.monolock.redis.primary.policy.Observation.Disconnected;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.PrimaryPolicy;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the decisions of a {@link PrimaryPolicy} to a store's data connections.
 *
 * <p>A former primary can stay writable, so a store with connections to two servers could grant a
 * lock twice. A connection is therefore admitted only to the chosen server. When the store leaves
 * that server, its connections are closed, which fails their calls in flight and discards late
 * replies, and only then is the change announced.
 *
 * <p>Confined to the thread of {@link SharedTimer}.
 */
final class PrimaryTracker {
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryTracker.class);

  /** A problem that comes back within this time is not logged again. */
  private static final long WARNING_PAUSE = Duration.ofMinutes(1).toNanos();

  /** Receives the effects of the decisions. */
  interface Listener {
    /** The policy has processed an observation. */
    void onDecision();

    void onPrimaryChanged(Address primary);

    /** A data connection has led to a replica. */
    void onReplica();

    /** The application has closed a data connection, by shutting its client down. */
    void onClientShutdown();
  }

  private final Listener listener;
  private final List<PipelinedConnection> admitted = new ArrayList<>();

  /** Connections that take no more calls, but may still deliver replies. */
  private final List<PipelinedConnection> retired = new ArrayList<>();

  private final Map<String, Long> warnedAt = new HashMap<>();
  private PrimaryPolicy policy;
  private boolean hasAdmitted;
  private boolean isClosed;
  private boolean owesAnnouncement;

  /**
   * Creates a tracker.
   *
   * @param isRestart whether the store has used a primary before
   */
  PrimaryTracker(PrimaryPolicy policy, boolean isRestart, Listener listener) {
    this.policy = policy;
    this.listener = listener;
    this.hasAdmitted = isRestart;
    this.owesAnnouncement = isRestart;
  }

  /** Returns the current state, which accounts for all connections that have ended. */
  PrimaryPolicy policy() {
    List<PipelinedConnection> ended = admitted.stream().filter(each -> !each.isOpen()).toList();
    retired.removeIf(PipelinedConnection::isClosed);
    retired.addAll(ended);
    if (admitted.removeAll(ended) && admitted.isEmpty()) {
      apply(new Disconnected());
    }
    return policy;
  }

  void observe(Observation observation) {
    PrimaryPolicy unused = policy();
    apply(observation);
    listener.onDecision();
  }

  /** Reports a new data connection, and returns whether calls may use it. */
  boolean admit(PipelinedConnection connection, Primary primary) {
    PrimaryPolicy unused = policy();
    apply(new Connected(primary));
    // Later, so that the caller has the connection before it learns of a new term.
    SharedTimer.execute(listener::onDecision);
    if (isClosed || !isChosen(primary.server())) {
      return false;
    }
    hasAdmitted = true;
    admitted.add(connection);
    long term = policy.term();
    connection.observe(
        new ConnectionEvents() {
          @Override
          public void onReadOnly() {
            SharedTimer.execute(() -> demoted(primary, term));
          }

          @Override
          public void onClosedExternally() {
            SharedTimer.execute(listener::onClientShutdown);
          }
        });
    connection.whenEnded(() -> SharedTimer.execute(() -> observe(new Observation.Tick())));
    return true;
  }

  boolean isChosen(String server) {
    return policy.decision() instanceof Decision.Use use && server.equals(use.server());
  }

  /** Closes all data connections, and admits no more. */
  void close() {
    isClosed = true;
    retired.addAll(admitted);
    admitted.clear();
    CompletableFuture<Void> unused = closeRetired();
  }

  boolean hasAdmitted() {
    return hasAdmitted;
  }

  private void demoted(Primary primary, long term) {
    if (policy.term() == term) {
      ledToReplica(new Replica(primary.endpoint(), primary.server(), null));
    }
  }

  void ledToReplica(Observation replica) {
    listener.onReplica();
    observe(replica);
  }

  private void apply(Observation observation) {
    long now = System.nanoTime();
    long term = policy.term();
    policy = policy.apply(observation, now);
    if (policy.term() != term) {
      admitted.forEach(PipelinedConnection::retire);
      retired.addAll(admitted);
      admitted.clear();
      owesAnnouncement = hasAdmitted && !isClosed;
    }
    if (policy.decision() instanceof Decision.Conflict) {
      CompletableFuture<Void> unused = closeRetired();
    } else if (owesAnnouncement && policy.decision() instanceof Decision.Use use) {
      owesAnnouncement = false;
      announce(use.endpoint().name());
    }
    warn(now);
  }

  /** Waits for the connections to close, so that no grant is delivered after the announcement. */
  private void announce(Address primary) {
    CompletableFuture<?> unused =
        closeRetired()
            .whenCompleteAsync(
                (closed, e) -> {
                  LOG.info("The Redis primary changed or restarted; locks now use {}", primary);
                  listener.onPrimaryChanged(primary);
                },
                SharedTimer::execute);
  }

  private CompletableFuture<Void> closeRetired() {
    CompletableFuture<?>[] closing =
        retired.stream().map(PipelinedConnection::closeAsync).toArray(CompletableFuture<?>[]::new);
    retired.clear();
    return CompletableFuture.allOf(closing);
  }

  private void warn(long now) {
    warnedAt.values().removeIf(time -> now - time > WARNING_PAUSE);
    for (PrimaryPolicy.Warning warning : policy.warnings()) {
      if (warnedAt.put(warning.problem(), now) == null) {
        LOG.warn("{}: {}", warning.problem(), warning.detail());
      }
    }
  }
}
