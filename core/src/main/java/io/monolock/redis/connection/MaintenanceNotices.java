// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.api.push.PushMessage;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Deals with the notices that a managed service sends before planned maintenance, if the client has
 * asked for them, as Lettuce 7 does by default.
 *
 * <p>On {@code MOVING}, Lettuce closes the connection in order to reconnect to the announced
 * address. The store reconnects to the configured name, because that address may be missing or not
 * match the certificate. Until the name follows, each new connection gets the same notice, although
 * the old endpoint still serves clients that do not ask.
 */
public final class MaintenanceNotices {
  private static final long MAX_SECONDS = 3_600;

  private MaintenanceNotices() {}

  /** Returns the options without the request for notices, which Lettuce 6 does not know. */
  public static ClientOptions ignoredIn(ClientOptions options) {
    try {
      Class<?> config = Class.forName("io.lettuce.core.MaintNotificationsConfig");
      ClientOptions.Builder builder = options.mutate();
      ClientOptions.Builder.class
          .getMethod("maintNotificationsConfig", config)
          .invoke(builder, config.getMethod("disabled").invoke(null));
      return builder.build();
    } catch (ReflectiveOperationException unsupported) {
      return options;
    }
  }

  /**
   * Returns the time for which the endpoint of a store's connection is announced to be moving. Call
   * it as the connection becomes active: the notice can follow at once, and this listener must
   * precede Lettuce's own.
   */
  static CompletableFuture<Duration> watch(Object connection) {
    CompletableFuture<Duration> moving = new CompletableFuture<>();
    if (connection instanceof StatefulRedisConnectionImpl<?, ?> redis
        && redis.getCodec() instanceof ExactUtf8Codec) {
      redis.addListener(
          (PushMessage push) -> {
            if (push.getType().equals("MOVING")
                && push.getContent().size() > 2
                && push.getContent().get(2) instanceof Long seconds) {
              moving.complete(Duration.ofSeconds(Math.min(seconds, MAX_SECONDS)));
            }
          });
    }
    return moving;
  }
}
