// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.TrackingArgs;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.push.PushMessage;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.GenericMapOutput;
import io.lettuce.core.protocol.CommandType;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.InvalidationListener;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Enables {@code CLIENT TRACKING}, so that the server pushes an invalidation when a key that was
 * read on the connection is released, expired, deleted or overwritten by any client. After one
 * invalidation, the key must be read again.
 *
 * <p>Redis calls this client-side caching. It needs RESP3: with RESP2 the server accepts the
 * command, but pushes nothing. If tracking is unavailable, the connection is used without it and
 * waiters poll.
 */
public final class ClientTracking implements ReconnectingConnection.Initializer {

  private static final Long RESP3 = 3L;

  private final InvalidationListener listener;
  private final Runnable reopen;
  private volatile boolean tracked;
  private volatile @Nullable Boolean isActive;

  /**
   * @param listener the waiters to wake
   * @param reopen opens the next tracked connection, if there are waiters
   */
  public ClientTracking(InvalidationListener listener, Runnable reopen) {
    this.listener = listener;
    this.reopen = reopen;
  }

  @Override
  public CompletionStage<?> prepare(PipelinedConnection connection) {
    connection.lettuce.addListener(this::onPush);
    RedisAsyncCommands<String, String> redis = connection.lettuce.async();
    return redis
        .<Map<String, Object>>dispatch(CommandType.HELLO, new GenericMapOutput<>(StringCodec.UTF8))
        .thenCompose(
            hello ->
                RESP3.equals(hello.get("proto"))
                    ? redis.clientTracking(TrackingArgs.Builder.enabled())
                    : CompletableFuture.failedFuture(resp2Failure()))
        .thenAccept(ok -> tracked = true)
        .exceptionally(this::onEnableFailed);
  }

  private static StoreFailure resp2Failure() {
    return new StoreFailure(Reason.MISUSE, false, "The connection uses RESP2", null);
  }

  /** Rethrows a transient failure, so that the next connection tries to enable tracking again. */
  private @Nullable Void onEnableFailed(Throwable e) {
    StoreFailure failure = ErrorMapping.ofCall(e);
    if (failure.isTransient()) {
      throw failure;
    }
    listener.onTrackingUnavailable(String.valueOf(failure.getMessage()));
    tracked = false;
    return null;
  }

  /** Returns whether tracking is active, or null if there is no tracked connection. */
  @Nullable Boolean isActive() {
    return isActive;
  }

  private void onPush(PushMessage message) {
    if (!message.getType().equals("invalidate")) {
      return;
    }
    if (message.getContent().get(1) instanceof List<?> keys) {
      keys.forEach(key -> listener.onInvalidated(StringCodec.UTF8.decodeKey((ByteBuffer) key)));
    } else {
      // The database was flushed.
      listener.onAllInvalidated();
    }
  }

  @Override
  public void onReady() {
    isActive = tracked;
    listener.onAllInvalidated();
  }

  @Override
  public void onEnded() {
    isActive = null;
    reopen.run();
  }
}
