// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.ErrorMapping;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * The grants over one connection that wait until replicas have them.
 *
 * <p>{@code WAIT} covers what was run over its connection before, and blocks the connection
 * meanwhile. So one stands for many grants: as soon as one waits, further calls are held back; when
 * those under way are answered, {@code WAIT} is sent; and when that is answered, the calls that
 * were held back are sent.
 */
public final class ReplicaAcks {

  private record Batch(ReplicaRequirement replicas, CompletableFuture<Mono<Void>> outcome) {}

  private final PipelinedConnection connection;

  /** The grants for which {@code WAIT} is to be sent; written under this. */
  private volatile @Nullable Batch next;

  /** The connection for the calls that may be sent afterwards; written under this. */
  private volatile Awaited<PipelinedConnection> heldBack = new Awaited<>();

  private boolean isAsked; // guarded by this

  ReplicaAcks(PipelinedConnection connection) {
    this.connection = connection;
    heldBack.complete(connection);
    connection.whenEnded(this::askWhenIdle);
  }

  /** Whether calls are held back. */
  boolean holdBack() {
    return heldBack.settled() == null;
  }

  /** Waits until calls may be sent. */
  void then(long since, Awaited.Listener<PipelinedConnection> call) {
    heldBack.then(since, call);
  }

  /** Fails the calls that began before and are still held back. */
  void expire(long before) {
    heldBack.expire(before, ErrorMapping.notReadyYet());
  }

  /** Completes when replicas have what was granted to a call that was just answered, or fails. */
  public Mono<Void> of(ReplicaRequirement replicas) {
    Batch batch;
    synchronized (this) {
      batch = next == null ? new Batch(replicas, new CompletableFuture<>()) : next;
      next = batch;
      if (heldBack.isDone()) {
        heldBack = new Awaited<>();
      }
    }
    askWhenIdle();
    return Mono.fromFuture(batch.outcome, true).flatMap(Function.identity());
  }

  /** Called when all calls are answered, too. */
  void askWhenIdle() {
    if (next != null && isIdle()) {
      // behind all answers that came together with the last one
      connection.inLoop(this::ask);
    }
  }

  private boolean isIdle() {
    return connection.isIdle() || !connection.isOpen();
  }

  private void ask() {
    Batch batch;
    synchronized (this) {
      batch = next;
      if (batch == null || isAsked || !isIdle()) {
        return;
      }
      next = null;
      isAsked = true;
    }
    CompletionStage<?> unused =
        batch.replicas.outcome(connection).thenAccept(outcome -> answered(batch, outcome));
  }

  private void answered(Batch batch, Mono<Void> outcome) {
    Awaited<PipelinedConnection> sent;
    synchronized (this) {
      isAsked = false;
      sent = next == null ? heldBack : null;
    }
    if (sent != null && connection.isOpen()) {
      sent.complete(connection);
    } else if (sent != null) {
      sent.fail(new RedisException("Connection closed"));
    }
    batch.outcome.complete(outcome);
    askWhenIdle();
  }
}
