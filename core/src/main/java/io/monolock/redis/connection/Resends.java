// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.LuaScript;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Decides for the calls of one store whether they may be sent again, after a {@code NOSCRIPT}
 * error, a redirection or a rejected login. A call that has timed out may not: the locker has moved
 * on, and a late release could free a newer lock with the same token. Thread-safe.
 *
 * <p>On a server whose replies all come too late, no script would then ever be cached. The next
 * call of a script that was not resent therefore carries its text.
 */
public final class Resends {
  private record Uncached(@Nullable SocketAddress server, LuaScript script) {}

  private final AtomicLong cutoff = new AtomicLong(System.nanoTime() - Long.MAX_VALUE / 2);
  private final Set<Uncached> uncached = ConcurrentHashMap.newKeySet();

  /** Records that calls of this age have timed out. */
  public void onTimeout(Duration timeout) {
    cutoff.accumulateAndGet(
        ReconnectingConnection.timeoutCutoff(timeout), (old, next) -> next - old > 0 ? next : old);
  }

  boolean hasTimedOut(long startedAt) {
    return startedAt - cutoff.get() <= 0;
  }

  void onLeftUncached(PipelinedConnection connection, LuaScript script) {
    uncached.add(new Uncached(connection.link().remote(), script));
  }

  /** Returns whether this call must carry the script's text, in which case later ones need not. */
  boolean takeUncached(PipelinedConnection connection, LuaScript script) {
    return !uncached.isEmpty() && uncached.remove(new Uncached(connection.link().remote(), script));
  }
}
