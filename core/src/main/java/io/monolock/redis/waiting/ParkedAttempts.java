// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import static io.monolock.redis.command.KeyNames.HOLDERS;
import static io.monolock.redis.command.KeyNames.QUEUE;
import static io.monolock.redis.command.KeyNames.SIGNAL;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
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
 * <p>Redis serves the attempts on a list in the order in which they were parked, which soon differs
 * from their order in the queue. Permit waiters are therefore spread over several lists, and a
 * release pushes to the list of the waiter that it lets in.
 *
 * <p>A signal is a call of its own, right behind the release, so it cannot make the release fail. A
 * store signals only the keys on which it has recently parked itself. Uncontended locks therefore
 * pay nothing, and neither do ACL users and proxies that cannot park.
 *
 * <p>A proxy may run the commands of many clients over one connection, where {@code BLPOP} would
 * stall them all. Such a proxy cannot pass on tracking, so a store parks only once it has been
 * notified of a change.
 */
public final class ParkedAttempts {

  private static final Logger LOG = LoggerFactory.getLogger(ParkedAttempts.class);
  private static final LuaScript PUSH = LuaScript.load("signal");
  private static final LuaScript PUSH_PERMITS = LuaScript.load("signal_permits");

  private static final List<String> PERMIT_LISTS =
      IntStream.range(0, 16).mapToObj(number -> SIGNAL + ":" + number).toList();
  private static final String[] PUSH_PERMITS_KEYS =
      Stream.concat(Stream.of(HOLDERS, QUEUE), PERMIT_LISTS.stream()).toArray(String[]::new);

  /** Redis may notice the timeout up to 100 ms late. */
  private static final Duration TIMEOUT = Duration.ofMillis(100);

  private static final long RECENT = Duration.ofSeconds(10).toNanos();
  private static final int MAX_RECENT_KEYS = 1_024;

  // After a failure, the store neither parks nor signals for this long. The shorter time doubles
  // while failures continue.
  private static final Duration AFTER_TRANSIENT_FAILURE = Duration.ofSeconds(1);
  private static final Duration AFTER_REJECTION = Duration.ofMinutes(1);

  private final ScriptSender scripts;
  private final LongSupplier nanoTime;
  private final BooleanSupplier enabled;
  private final Set<String> parkedTokens = ConcurrentHashMap.newKeySet();

  /** When the store last parked on each key, oldest first. Guarded by this. */
  private final Map<LockKeys, Long> parkedAt = new LinkedHashMap<>();

  private volatile boolean hasParked;
  private volatile long suspendedUntil;
  private Duration nextSuspension = AFTER_TRANSIENT_FAILURE; // guarded by this

  public ParkedAttempts(ScriptSender scripts, LongSupplier nanoTime, BooleanSupplier enabled) {
    this.scripts = scripts;
    this.nanoTime = nanoTime;
    this.enabled = enabled;
    this.suspendedUntil = nanoTime.getAsLong();
  }

  /** A grant that is one vote of a quorum needs more than one script. */
  public boolean isAvailable() {
    return enabled.getAsBoolean()
        && !scripts.isMember()
        && nanoTime.getAsLong() - suspendedUntil >= 0;
  }

  /** Parks an attempt; the result is empty if no connection is free. */
  public Mono<Reply> park(
      LockKeys keys,
      String token,
      int permits,
      GrantScripts grants,
      String[] names,
      ScriptArgs args) {
    String list = permits == 1 ? SIGNAL : PERMIT_LISTS.get(token.charAt(0) % PERMIT_LISTS.size());
    String[] lists = scripts.keyNames().auxiliaryOf(keys, ownList(token), list);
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
                      return Reply.decode(parked.reply()).unless(parked.unconfirmed());
                    })
                .doOnError(this::onFailure),
        added -> parkedTokens.remove(token));
  }

  private static String ownList(String token) {
    return KeyNames.ticket(token) + ":signal";
  }

  /** Ends the wait of the token's parked attempt, if it has one. */
  public void unpark(LockKeys keys, String token) {
    if (parkedTokens.remove(token)) {
      send(PUSH, scripts.keyNames().auxiliaryOf(keys, ownList(token)));
    }
  }

  /**
   * Follows a call that releases the keys with a signal.
   *
   * @param released the number of holders that leave
   */
  public <T> Mono<T> signalAfter(Mono<T> call, LockKeys keys, int permits, int released) {
    return hasParked && permits != Mode.UNLIMITED && hasRecentlyParked(keys)
        ? call.mergeWith(Mono.fromRunnable(() -> signal(keys, permits, released))).single()
        : call;
  }

  private void signal(LockKeys keys, int permits, int released) {
    if (permits == 1) {
      send(PUSH, scripts.keyNames().auxiliaryOf(keys, SIGNAL));
    } else {
      ScriptArgs args =
          PUSH_PERMITS
              .args()
              .with("permits", Integer.toString(permits))
              .with("released", Integer.toString(released));
      send(PUSH_PERMITS, scripts.keyNames().auxiliaryOf(keys, PUSH_PERMITS_KEYS), args.toArray());
    }
  }

  private void send(LuaScript script, String[] names, String... args) {
    Disposable unused = scripts.isDone(script, names, args).subscribe(null, this::onFailure);
  }

  private synchronized void remember(LockKeys keys) {
    parkedAt.remove(keys);
    parkedAt.put(keys, nanoTime.getAsLong());
    if (parkedAt.size() > MAX_RECENT_KEYS) {
      parkedAt.remove(parkedAt.keySet().iterator().next());
    }
    hasParked = true;
    nextSuspension = AFTER_TRANSIENT_FAILURE;
  }

  private synchronized boolean hasRecentlyParked(LockKeys keys) {
    Long time = parkedAt.get(keys);
    return time != null && nanoTime.getAsLong() - time < RECENT && isAvailable();
  }

  private void onFailure(Throwable error) {
    if (!(error instanceof StoreFailure failure && failure.isTransient())) {
      suspend(AFTER_REJECTION, error.toString());
    } else if (isAvailable()) {
      suspend(takeSuspension(), error.toString());
    }
  }

  private synchronized Duration takeSuspension() {
    Duration time = nextSuspension;
    nextSuspension = Collections.min(List.of(time.multipliedBy(2), AFTER_REJECTION));
    return time;
  }

  private void suspend(Duration time, String reason) {
    suspendedUntil = nanoTime.getAsLong() + time.toNanos();
    LOG.debug("Waiters will not park their attempts for {} s: {}", time.toSeconds(), reason);
  }
}
