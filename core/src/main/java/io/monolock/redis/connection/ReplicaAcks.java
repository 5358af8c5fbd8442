// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.OrderedFuture;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * The grants on one connection that wait for replica acknowledgements.
 *
 * <p>{@code WAIT} covers all earlier commands on its connection, and blocks the connection
 * meanwhile. One {@code WAIT} therefore serves a batch of grants. As soon as a grant waits, further
 * calls are held back. {@code WAIT} is sent when the calls in flight have completed, and the held
 * calls are sent after its reply.
 */
public final class ReplicaAcks {

  private record Batch(ReplicaRequirement replicas, CompletableFuture<Mono<Void>> outcome) {}

  private final PipelinedConnection connection;

  /** The grants that the next {@code WAIT} covers; written under this. */
  private volatile @Nullable Batch next;

  /** Completes when held calls may be sent; written under this. */
  private volatile OrderedFuture<PipelinedConnection> heldBack = new OrderedFuture<>();

  private boolean isWaitInFlight; // guarded by this

  ReplicaAcks(PipelinedConnection connection) {
    this.connection = connection;
    heldBack.complete(connection);
    connection.whenEnded(this::scheduleWaitIfIdle);
  }

  /** Whether calls are held back. */
  boolean isHoldingCalls() {
    return heldBack.deliveredValue() == null;
  }

  /** Waits until calls may be sent. */
  void whenCallsAllowed(long since, OrderedFuture.Listener<PipelinedConnection> call) {
    heldBack.addListener(since, call);
  }

  /** Fails the held calls that started before the given time. */
  void expire(long before) {
    heldBack.expire(before, ErrorMapping.connectionNotReady());
  }

  /**
   * Completes when enough replicas have acknowledged the grant that was just received, or fails.
   */
  public Mono<Void> awaitReplication(ReplicaRequirement replicas) {
    Batch batch;
    synchronized (this) {
      batch = next == null ? new Batch(replicas, new CompletableFuture<>()) : next;
      next = batch;
      if (heldBack.isDone()) {
        heldBack = new OrderedFuture<>();
      }
    }
    scheduleWaitIfIdle();
    return Mono.fromFuture(batch.outcome, true).flatMap(Function.identity());
  }

  /** Schedules {@code WAIT} if a batch is pending and no call is in flight. */
  void scheduleWaitIfIdle() {
    if (next != null && isIdle()) {
      // Runs after the other replies of the same read, so that their grants join the batch.
      connection.runOnEventLoop(this::sendWait);
    }
  }

  private boolean isIdle() {
    return connection.isIdle() || !connection.isOpen();
  }

  private void sendWait() {
    Batch batch;
    synchronized (this) {
      batch = next;
      if (batch == null || isWaitInFlight || !isIdle()) {
        return;
      }
      next = null;
      isWaitInFlight = true;
    }
    CompletionStage<?> unused =
        batch.replicas.sendWait(connection).thenAccept(outcome -> onWaitReply(batch, outcome));
  }

  private void onWaitReply(Batch batch, Mono<Void> outcome) {
    OrderedFuture<PipelinedConnection> resumed;
    synchronized (this) {
      isWaitInFlight = false;
      resumed = next == null ? heldBack : null;
    }
    if (resumed != null && connection.isOpen()) {
      resumed.complete(connection);
    } else if (resumed != null) {
      resumed.fail(new RedisException("Connection closed"));
    }
    batch.outcome.complete(outcome);
    scheduleWaitIfIdle();
  }
}
