// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MINUTES;

import io.monolock.ReactiveLocker;
import io.monolock.internal.FailedAcquisitions;
import io.monolock.internal.FailureMark;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs when acquisitions start to fail, and when they work again. Requires the engine lock.
 *
 * <p>Each reason has its own incident, which normally ends at the next success, unless the store
 * still lists a failure, as of one shard. If the failures return soon, they probably affect only
 * some keys. Such an incident ends only with a success after a quiet period, which limits the rate
 * of the log.
 */
public final class AcquisitionLog {

  private static final Logger LOG = LoggerFactory.getLogger(ReactiveLocker.class);
  private static final long QUIET_PERIOD = MINUTES.toNanos(1);

  private final EngineLock lock;
  private final TimerWheel timers;
  private final Map<Reason, Incident> incidents = new EnumMap<>(Reason.class);
  private final Map<Reason, Long> endedAt = new EnumMap<>(Reason.class);
  private @Nullable FailedAcquisitions listedByStore;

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
  public void onRetriedFailure(LockKeys keys, StoreFailure failure, boolean mayRecover) {
    FailureMark.Warning warning = FailureMark.warningOf(failure);
    boolean isTooEarly = warning == null ? mayRecover : !warning.isLogged();
    if (!isTooEarly || !Failures.isUnanswered(failure)) {
      onFailure(keys, failure);
    }
  }

  /** Logs the failure that a caller receives, if {@link #onRetriedFailure} may have skipped it. */
  public void onGaveUp(LockKeys keys, @Nullable StoreFailure failure) {
    if (failure != null && Failures.isUnanswered(failure)) {
      onFailure(keys, failure);
    }
  }

  public void onFailure(LockKeys keys, StoreFailure failure) {
    long now = timers.now();
    Reason reason = failure.reason();
    String message = String.valueOf(failure.getMessage());
    Incident incident = incidents.computeIfAbsent(reason, first -> open(reason, now));
    incident.failedAt = now;
    FailureMark.Warning storeWarning = FailureMark.warningOf(failure);
    if (storeWarning != null) {
      lock.afterUnlock(storeWarning::log);
    } else if (incident.needsWarning(message, now)) {
      incident.warning = message;
      incident.warnedAt = now;
      lock.afterUnlock(
          () ->
              LOG.warn("Acquisitions fail with {}, such as that of {}: {}", reason, keys, message));
    }
  }

  /**
   * Remembers the store's list of failed acquisitions. Only the store's own failures refer to it,
   * not the locker's timeouts.
   */
  public void afterStoreFailure(StoreFailure failure) {
    FailedAcquisitions list = FailureMark.listOf(failure);
    if (list != null) {
      listedByStore = list;
    }
  }

  private Incident open(Reason reason, long now) {
    Long previousEnd = endedAt.get(reason);
    return new Incident(
        reason == Reason.MISUSE || (previousEnd != null && now - previousEnd < QUIET_PERIOD));
  }

  /** A refusal shows only that the store is reachable. It may still reject every write. */
  public void onResponse(boolean isGrant) {
    if (incidents.isEmpty() || (listedByStore != null && !listedByStore.isEmpty())) {
      return;
    }
    long now = timers.now();
    Set<Reason> ended = EnumSet.noneOf(Reason.class);
    incidents.forEach(
        (reason, incident) -> {
          if ((isGrant || !Failures.isErrorReply(reason)) && incident.endsWithSuccess(now)) {
            ended.add(reason);
            endedAt.put(reason, now);
          }
        });
    if (incidents.keySet().removeAll(ended)) {
      lock.afterUnlock(() -> LOG.info("Acquisitions work again after failing with {}", ended));
    }
  }
}
