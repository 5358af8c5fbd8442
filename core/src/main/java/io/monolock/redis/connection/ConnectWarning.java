// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.OrderedFuture;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns when connecting or logging in to a server starts to fail. It warns again only after a
 * success, or for another reason, because that needs another fix.
 */
public final class ConnectWarning {

  private static final Logger LOG = LoggerFactory.getLogger("io.monolock.redis.RedisLockStore");

  /**
   * Lettuce's default connect timeout. Connecting to a silent server may never fail, because each
   * timeout of a call starts another attempt.
   */
  private static final Duration LONGEST_SILENCE = Duration.ofSeconds(10);

  private final Supplier<String> server;

  // Confined to the thread of SharedTimer.
  private final Set<Reason> reported = EnumSet.noneOf(Reason.class);
  private boolean hasConnected;

  /**
   * @param server what the warning about silence calls the server
   */
  public ConnectWarning(Supplier<String> server) {
    this.server = server;
  }

  /** Observes a request for a connection. */
  public void watch(OrderedFuture<?> connection) {
    Future<?> silence =
        SharedTimer.schedule(
            LONGEST_SILENCE, () -> onFailure(ErrorMapping.connectionNotReady(server.get())));
    connection.whenDone(
        (value, error) -> {
          SharedTimer.cancel(silence);
          SharedTimer.execute(
              error == null ? this::onSuccess : () -> onFailure(ErrorMapping.ofConnecting(error)));
        });
  }

  private void onSuccess() {
    hasConnected = true;
    reported.clear();
  }

  private void onFailure(StoreFailure failure) {
    if (!ErrorMapping.isShutdown(failure) && reported.add(failure.reason())) {
      LOG.warn(
          "{}; each acquisition will try to connect: {}",
          hasConnected
              ? "A Redis server is not available for locks"
              : "Redis is not available for locks yet",
          failure.getMessage());
    }
  }
}
