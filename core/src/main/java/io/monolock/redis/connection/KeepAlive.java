// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Sends a command on an idle connection, so that firewalls, load balancers and Redis's {@code
 * timeout} keep it open, and closes the connection if no reply arrives. TCP keepalive would not do:
 * it belongs to the application's client options, and does not pass through proxies.
 */
public final class KeepAlive {

  private static final Duration INTERVAL = Duration.ofSeconds(10);

  private final PipelinedConnection connection;
  private volatile boolean pingDenied;

  // Confined to the thread of SharedTimer.
  private Future<?> timer = CompletableFuture.completedFuture(null);
  private Future<?> reply = timer;
  private long lastTick = System.nanoTime();

  public KeepAlive(PipelinedConnection connection) {
    this.connection = connection;
  }

  /** Runs until the connection ends. */
  void start() {
    SharedTimer.execute(this::schedule);
    connection.whenEnded(() -> SharedTimer.execute(() -> timer.cancel(false)));
  }

  private void schedule() {
    if (connection.isOpen()) {
      timer =
          SharedTimer.schedule(
              INTERVAL,
              () -> {
                tick();
                schedule();
              });
    }
  }

  /** Checks the previous reply, and probes a connection that was unused since the last tick. */
  public void tick() {
    if (!reply.isDone()) {
      connection.closeAsDead();
    } else if (connection.isIdleSince(lastTick)) {
      reply = pingDenied ? sendScript() : sendPing();
    }
    lastTick = System.nanoTime();
  }

  private Future<?> sendPing() {
    // An error is a reply too, but repeated denials would fill the server's ACL log.
    return connection
        .send(redis -> redis.ping())
        .whenComplete(
            (pong, e) ->
                pingDenied =
                    e != null
                        && ErrorReply.isDenial(e)
                        && !(connection.lettuce instanceof StatefulRedisPubSubConnection));
  }

  /** Every ACL user that can lock can run a script. Some proxies require an argument. */
  private Future<?> sendScript() {
    return connection.send(
        redis -> redis.eval("return 1", ScriptOutputType.INTEGER, new String[0], "keepalive"));
  }
}
