// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MINUTES;

import io.monolock.ReactiveLocker;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs when acquisitions start to fail, and when they work again, and lists the failures for health
 * checks. Requires the engine lock.
 *
 * <p>Each reason has its own incident, which normally ends at the next success, unless a failure of
 * another node is still listed. If the failures return soon, they probably affect only some keys.
 * Such an incident ends only with a success after a quiet period, which limits the rate of the log.
 */
public final class AcquisitionLog {

  private static final Logger LOG = LoggerFactory.getLogger(ReactiveLocker.class);
  private static final long QUIET_PERIOD = MINUTES.toNanos(1);

  /** What a response shows about the store. */
  public enum Response {
    /** The store is reachable. It may still reject every write. */
    REFUSAL,
    /** A grant to a waiter, which even a full server makes. */
    GRANT_TO_WAITER,
    GRANT;

    boolean mayEnd(Reason reason) {
      return this != REFUSAL || !Failures.isErrorReply(reason);
    }

    boolean ends(StoreFailure failure) {
      return mayEnd(failure.reason()) && !(this == GRANT_TO_WAITER && failure.sparesWaiters());
    }
  }

  private final EngineLock lock;
  private final TimerWheel timers;
  private final Map<Reason, Incident> incidents = new EnumMap<>(Reason.class);
  private final Map<Reason, Long> endedAt = new EnumMap<>(Reason.class);
  private final FailedAcquisitions failed = new FailedAcquisitions();

  private static final class Incident {
    private final boolean isPartial;
    private long failedAt;
    private long warnedAt;
    private @Nullable String warning;

    Incident(boolean isPartial) {
      this.isPartial = isPartial;
    }

    boolean endsWithSuccess(long now) {
      return !isPartial || now - failedAt >= QUIET_PERIOD;
    }

    /** One reason can have several causes in turn, such as LOADING and then OOM. */
    boolean needsWarning(String message, long now) {
      return warning == null || (now - warnedAt >= QUIET_PERIOD && !message.equals(warning));
    }
  }

  AcquisitionLog(EngineLock lock, TimerWheel timers) {
    this.lock = lock;
    this.timers = timers;
  }

  /**
   * Logs the failure of an attempt that will be repeated, if it indicates an outage. A pending
   * connect is not yet an outage, because a cold start can be slow.
   *
   * @param mayRecover whether the next attempt will probably get a reply that this one has missed
   */
  public void onRetriedFailure(
      LockKeys keys, String node, StoreFailure failure, boolean mayRecover) {
    boolean isTooEarly = failure.isConnecting() || (mayRecover && !failure.isLogged());
    if (!isTooEarly || !Failures.isUnanswered(failure)) {
      onFailure(keys, node, failure);
    }
  }

  /** Logs the failure that a caller receives, if {@link #onRetriedFailure} may have skipped it. */
  public void onGaveUp(LockKeys keys, String node, @Nullable StoreFailure failure) {
    if (failure != null && Failures.isUnanswered(failure)) {
      onFailure(keys, node, failure);
    }
  }

  public void onFailure(LockKeys keys, String node, StoreFailure failure) {
    long now = timers.now();
    Reason reason = failure.reason();
    String message = String.valueOf(failure.getMessage());
    Incident incident = incidents.computeIfAbsent(reason, first -> open(reason, now));
    incident.failedAt = now;
    if (reason != Reason.MISUSE) { // That concerns one key or token.
      failed.add(node, failure, now);
    }
    if (!failure.isLogged() && incident.needsWarning(message, now)) {
      incident.warning = message;
      incident.warnedAt = now;
      lock.afterUnlock(
          () ->
              LOG.warn("Acquisitions fail with {}, such as that of {}: {}", reason, keys, message));
    }
  }

  /** Describes the last failed acquisition of each node that has not worked since. */
  public List<String> failures() {
    return failed.warnings(timers.now());
  }

  private Incident open(Reason reason, long now) {
    Long previousEnd = endedAt.get(reason);
    return new Incident(
        reason == Reason.MISUSE || (previousEnd != null && now - previousEnd < QUIET_PERIOD));
  }

  public void onResponse(String node, Response response) {
    if (incidents.isEmpty()) {
      return;
    }
    long now = timers.now();
    failed.remove(node, response::ends);
    if (!failed.isEmpty(now)) {
      return;
    }
    Set<Reason> ended = EnumSet.noneOf(Reason.class);
    incidents.forEach(
        (reason, incident) -> {
          if (response.mayEnd(reason) && incident.endsWithSuccess(now)) {
            ended.add(reason);
            endedAt.put(reason, now);
          }
        });
    if (incidents.keySet().removeAll(ended)) {
      lock.afterUnlock(() -> LOG.info("Acquisitions work again after failing with {}", ended));
    }
  }
}
