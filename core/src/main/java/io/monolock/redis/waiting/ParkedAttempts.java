// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import static io.monolock.redis.command.KeyNames.SIGNAL;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/**
 * Parks attempts in Redis, and signals them after a release.
 *
 * <p>A parked attempt is an acquisition script behind a {@code BLPOP} on two lists: that of its
 * key, to which a release pushes, and its own, which ends the wait once it is pointless. A lost or
 * surplus signal only costs time, because waiters keep their notifications.
 *
 * <p>A signal is a call of its own, right behind the release, so it cannot make the release fail. A
 * store signals only the keys on which it has recently parked itself. Uncontended locks therefore
 * pay nothing, and neither do ACL users and proxies that cannot park.
 */
final class ParkedAttempts {

  private static final Logger LOG = LoggerFactory.getLogger(ParkedAttempts.class);
  private static final LuaScript PUSH = LuaScript.load("signal");

  /** Redis may notice the timeout up to 100 ms late. */
  private static final Duration TIMEOUT = Duration.ofMillis(100);

  private static final long RECENT = Duration.ofSeconds(10).toNanos();
  private static final int MAX_RECENT_KEYS = 1_024;

  // After a failure, the store neither parks nor signals for this long.
  private static final Duration AFTER_TRANSIENT_FAILURE = Duration.ofSeconds(1);
  private static final Duration AFTER_REJECTION = Duration.ofMinutes(1);

  private final ScriptSender scripts;
  private final LongSupplier nanoTime;
  private final boolean enabled;
  private final Set<String> parkedTokens = ConcurrentHashMap.newKeySet();

  /** When the store last parked on each key, oldest first. Guarded by this. */
  private final Map<LockKeys, Long> parkedAt = new LinkedHashMap<>();

  private volatile boolean hasParked;
  private volatile long suspendedUntil;

  ParkedAttempts(ScriptSender scripts, LongSupplier nanoTime, boolean enabled) {
    this.scripts = scripts;
    this.nanoTime = nanoTime;
    this.enabled = enabled;
    this.suspendedUntil = nanoTime.getAsLong();
  }

  /** A grant that waits for replicas, or is one vote of a quorum, needs more than one script. */
  boolean isAvailable() {
    return enabled
        && !scripts.requiresReplicas()
        && !scripts.isMember()
        && nanoTime.getAsLong() - suspendedUntil >= 0;
  }

  /** Parks an attempt; the result is empty if no connection is free. */
  Mono<Reply> park(
      LockKeys keys, String token, GrantScripts grants, String[] names, ScriptArgs args) {
    String[] lists = scripts.keyNames().auxiliaryOf(keys, ownList(token), SIGNAL);
    return Mono.using(
        () -> parkedTokens.add(token),
        added ->
            scripts
                .park(lists, TIMEOUT, grants, names, args)
                .map(
                    parked -> {
                      if (parked.wasParked()) {
                        remember(keys);
                      } else {
                        suspend(AFTER_REJECTION, "BLPOP was rejected");
                      }
                      return Reply.decode(parked.reply());
                    })
                .doOnError(this::onFailure),
        added -> parkedTokens.remove(token));
  }

  private static String ownList(String token) {
    return KeyNames.ticket(token) + ":signal";
  }

  /** Ends the wait of the token's parked attempt, if it has one. */
  void unpark(LockKeys keys, String token) {
    if (parkedTokens.remove(token)) {
      push(keys, ownList(token));
    }
  }

  /** Follows a call that releases the keys with a signal. */
  <T> Mono<T> signalAfter(Mono<T> release, LockKeys keys) {
    return hasParked && hasRecentlyParked(keys)
        ? release.mergeWith(Mono.fromRunnable(() -> push(keys, SIGNAL))).single()
        : release;
  }

  private void push(LockKeys keys, String list) {
    Disposable unused =
        scripts
            .isDone(PUSH, scripts.keyNames().auxiliaryOf(keys, list))
            .subscribe(null, this::onFailure);
  }

  private synchronized void remember(LockKeys keys) {
    parkedAt.remove(keys);
    parkedAt.put(keys, nanoTime.getAsLong());
    if (parkedAt.size() > MAX_RECENT_KEYS) {
      parkedAt.remove(parkedAt.keySet().iterator().next());
    }
    hasParked = true;
  }

  private synchronized boolean hasRecentlyParked(LockKeys keys) {
    Long time = parkedAt.get(keys);
    return time != null && nanoTime.getAsLong() - time < RECENT && isAvailable();
  }

  private void onFailure(Throwable error) {
    boolean isTransient = error instanceof StoreFailure failure && failure.isTransient();
    suspend(isTransient ? AFTER_TRANSIENT_FAILURE : AFTER_REJECTION, error.toString());
  }

  private void suspend(Duration time, String reason) {
    suspendedUntil = nanoTime.getAsLong() + time.toNanos();
    LOG.debug("Waiters will not park their attempts for {} s: {}", time.toSeconds(), reason);
  }
}
