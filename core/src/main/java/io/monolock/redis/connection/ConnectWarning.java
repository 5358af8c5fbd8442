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

  private static final Logger LOG = LoggerFactory.getLogger(ConnectWarning.class);

  /**
   * Lettuce's default connect timeout. Connecting to a silent server may never fail, because each
   * timeout of a call starts another attempt.
   */
  private static final Duration LONGEST_SILENCE = Duration.ofSeconds(10);

  private final Supplier<String> server;
  private volatile Outage current = new Outage();
  private volatile boolean hasConnected;

  /**
   * @param server what the warning about silence calls the server
   */
  public ConnectWarning(Supplier<String> server) {
    this.server = server;
  }

  /** Observes a request for a connection. */
  public Pending watch(OrderedFuture<?> connection) {
    Outage outage = current;
    Future<?> silence = SharedTimer.schedule(LONGEST_SILENCE, outage::onLongSilence);
    connection.whenDone(
        (value, error) -> {
          SharedTimer.cancel(silence);
          if (error == null) {
            hasConnected = true;
            current = new Outage();
          } else {
            SharedTimer.execute(() -> outage.onFailure(ErrorMapping.ofConnecting(error)));
          }
        });
    return failure -> {
      if (connection.value() != null) {
        return failure;
      }
      if (connection.hasFailed() || outage.isLogged) {
        return failure.logged();
      }
      return failure.withDetail("still connecting to " + server.get()).whileConnecting();
    };
  }

  /** A request for a connection that is being watched. */
  public interface Pending {

    Pending NONE = failure -> failure;

    /** Marks the failure of a call that has got no connection as logged, or as too early to log. */
    StoreFailure mark(StoreFailure failure);
  }

  /** The requests since the last success. Only the thread of SharedTimer logs. */
  private final class Outage {
    private final Set<Reason> reported = EnumSet.noneOf(Reason.class);
    private volatile boolean isLogged;

    void onLongSilence() {
      onFailure(ErrorMapping.connectionNotReady(server.get()));
    }

    void onFailure(StoreFailure failure) {
      if (!ErrorMapping.isShutdown(failure) && reported.add(failure.reason())) {
        warn(failure);
      }
    }

    private void warn(StoreFailure failure) {
      isLogged = true;
      LOG.warn(
          "{}; each acquisition will try to connect: {}",
          hasConnected
              ? "A Redis server is not available for locks"
              : "Redis is not available for locks yet",
          failure.getMessage());
    }
  }
}
