// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.OrderedFuture;
import java.time.Duration;

/**
 * Holds back the calls of a connection that {@code WAIT} blocks. They can then still be cancelled
 * or time out unsent, and share the next {@code WAIT}.
 */
final class HeldCalls {

  private final PipelinedConnection connection;
  private volatile OrderedFuture<PipelinedConnection> resumed = new OrderedFuture<>();
  private volatile long blockedUntil = System.nanoTime();

  HeldCalls(PipelinedConnection connection) {
    this.connection = connection;
    resumed.complete(connection);
  }

  boolean isHolding() {
    return resumed.deliveredValue() == null;
  }

  /** Returns whether the connection had a reason to be silent after that time. */
  boolean wasBlockedAfter(long time) {
    return blockedUntil - time > 0;
  }

  /** Waits until calls may be sent. */
  void whenAllowed(long since, OrderedFuture.Listener<PipelinedConnection> call) {
    resumed.addListener(since, call);
  }

  /** Fails the held calls that started before the given time. */
  void expire(long before) {
    resumed.expire(before, ErrorMapping.connectionNotReady());
  }

  /** Starts to hold calls back, until the returned task runs. */
  Runnable hold(Duration longest) {
    OrderedFuture<PipelinedConnection> next = new OrderedFuture<>();
    blockedUntil = System.nanoTime() + longest.toNanos();
    resumed = next;
    return () -> {
      blockedUntil = System.nanoTime();
      if (connection.isOpen()) {
        next.complete(connection);
      } else {
        next.fail(new RedisException("Connection closed"));
      }
    };
  }
}
