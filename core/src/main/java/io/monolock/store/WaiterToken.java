// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import org.jspecify.annotations.Nullable;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Associates a subscription to {@link LockStore#wakeUps} with one owner token, so that a store can
 * wake that waiter without waking all others for the same keys. The token travels in the
 * subscriber's {@link Context} and therefore passes through stores that wrap another store. A store
 * may ignore it.
 */
public final class WaiterToken {

  /** Wrapped in this class so that logging a context does not print it. */
  private final String token;

  private WaiterToken(String token) {
    this.token = token;
  }

  /**
   * Creates the context for a subscriber that makes all its attempts with one token.
   *
   * @param token the owner token
   * @return a context to pass to {@code contextWrite}
   */
  public static Context context(String token) {
    return Context.of(WaiterToken.class, new WaiterToken(token));
  }

  /**
   * Reads the token of a subscriber.
   *
   * @param context the subscriber's context
   * @return the token, or {@code null} if the subscriber's attempts may use any token
   */
  public static @Nullable String from(ContextView context) {
    return context.hasKey(WaiterToken.class) ? context.get(WaiterToken.class).token : null;
  }
}
