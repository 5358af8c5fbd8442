// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import io.monolock.redis.durability.Observation.Acknowledgements;
import io.monolock.redis.durability.Observation.Verdict;
import io.monolock.redis.durability.Reading.Replica;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How many replicas of one primary must confirm a grant, unless the application has chosen a
 * number. {@link GrantPolicy} changes only a copy. Times are in nanoseconds.
 *
 * <p>A replica is <em>required</em> once it acknowledges writes. If it stops or disappears, it may
 * just have been promoted, so it counts for the time in which the store would learn of that. The
 * last one counts for longer, because its silence may mean that the primary is cut off.
 *
 * <p>A replica that is still loading, or was too slow, is <em>on trial</em>: now and then a grant
 * waits for it, but does not fail without it. Otherwise it would stop all locks again and again.
 */
final class AwaitedReplicas {

  private static final long GRACE_SECONDS = 5;
  private static final long GRACE = Duration.ofSeconds(GRACE_SECONDS).toNanos();

  /** 30 s, less the time that it takes to notice the silence. */
  private static final long LAST_GRACE_SECONDS = 27;

  private static final long LAST_GRACE = Duration.ofSeconds(LAST_GRACE_SECONDS).toNanos();

  /** A replica reports once a second, and the lag is rounded. */
  private static final long MAX_HEALTHY_LAG = 2;

  private static final long FIRST_TRIAL_PAUSE = Duration.ofSeconds(10).toNanos();
  private static final long MAX_TRIAL_PAUSE = Duration.ofMinutes(5).toNanos();

  /** A replica that has disappeared may have been removed on purpose. */
  private static final long MISSED_FOR = Duration.ofMinutes(10).toNanos();

  /**
   * A period in which fewer replicas confirm than are required. It ends if nothing shows it for the
   * grace period, because a later one may be a failover.
   *
   * @param hasFailedGrant whether a grant has shown it, which a reading cannot refute
   */
  private record Shortfall(long since, long seenAt, int available, boolean hasFailedGrant) {}

  private List<Replica> online = List.of();
  private int required;
  private int missed;
  private long missedUntil;
  private long disappearedAt;
  private boolean hasSlowReplica;
  private long trialPause = FIRST_TRIAL_PAUSE;
  private long nextTrialAt;
  private @Nullable Shortfall shortfall;
  private Verdict verdict = Verdict.DOUBTED;
  private boolean isFailoverChecked;

  /** The start of an earlier shortfall that no confirmed grant has followed. */
  private @Nullable Long unconfirmedSince;

  /** Starts with the replicas that a store which had been running would still require. */
  AwaitedReplicas(List<Replica> first, long now) {
    online = first;
    required =
        Math.max(acknowledging(GRACE_SECONDS), Math.min(1, acknowledging(LAST_GRACE_SECONDS)));
    missedUntil = now;
    disappearedAt = now - GRACE;
    nextTrialAt = now;
  }

  AwaitedReplicas(AwaitedReplicas other) {
    online = other.online;
    required = other.required;
    missed = other.missed;
    missedUntil = other.missedUntil;
    disappearedAt = other.disappearedAt;
    hasSlowReplica = other.hasSlowReplica;
    trialPause = other.trialPause;
    nextTrialAt = other.nextTrialAt;
    shortfall = other.shortfall;
    verdict = other.verdict;
    isFailoverChecked = other.isFailoverChecked;
    unconfirmedSince = other.unconfirmedSince;
  }

  void onReading(List<Replica> replicas, long now) {
    disappearedAt = replicas.size() < online.size() ? now : disappearedAt;
    online = replicas;
    endLapsedShortfall(now);
    int healthy = acknowledging(MAX_HEALTHY_LAG);
    if (healthy <= required) {
      hasSlowReplica = false;
    } else if (!hasSlowReplica) {
      require(healthy);
    }
    if (responsive() <= required) {
      trialPause = FIRST_TRIAL_PAUSE;
      nextTrialAt = now;
    }
    if (healthy < required) {
      onShortfall(healthy, false, now);
    } else if (shortfall != null && !shortfall.hasFailedGrant) {
      shortfall = null;
    }
  }

  void onAcknowledged(Acknowledgements reply, long now) {
    endLapsedShortfall(now);
    int received = reply.received();
    if (received < reply.awaited() && received >= required) {
      postponeTrial(now);
    }
    if (!reply.isForGrant()) {
      return; // Otherwise separate pauses of a replica would add up while a caller polls.
    }
    if (received >= required) {
      require(received);
    } else if (received < reply.awaited()) {
      onShortfall(received, true, now);
    }
  }

  void onVerdict(Verdict latest) {
    verdict = latest;
  }

  /** The promoted replica may have left before the first reading, so it counts as one more. */
  void onFailoverChecked(boolean isInProgress, long now) {
    if (isInProgress && !isFailoverChecked) {
      require(required + 1);
      disappearedAt = now;
    }
    isFailoverChecked = true;
  }

  /**
   * If calls are further apart than the grace period, each failed grant starts over. Replicas that
   * look healthy after two of those in a row are too slow.
   */
  private void endLapsedShortfall(long now) {
    Shortfall lapsed = shortfall;
    if (lapsed == null || isShort(now)) {
      return;
    }
    shortfall = null;
    if (!lapsed.hasFailedGrant || acknowledging(MAX_HEALTHY_LAG) < required) {
      return;
    }
    if (unconfirmedSince == null) {
      unconfirmedSince = lapsed.since;
    } else {
      reduceTo(Math.max(lapsed.available, now - unconfirmedSince >= LAST_GRACE ? 0 : 1), now);
    }
  }

  private void require(int number) {
    required = number;
    unconfirmedSince = null;
    shortfall = null;
  }

  private void postponeTrial(long now) {
    nextTrialAt = now + trialPause;
    trialPause = Math.min(2 * trialPause, MAX_TRIAL_PAUSE);
  }

  private void onShortfall(int available, boolean isFailedGrant, long now) {
    Shortfall earlier = shortfallAt(now);
    long since = earlier == null ? now : earlier.since;
    verdict = earlier == null ? Verdict.DOUBTED : verdict;
    boolean hasFailedGrant = isFailedGrant || (earlier != null && earlier.hasFailedGrant);
    shortfall = new Shortfall(since, now, available, hasFailedGrant);
    if (now - since >= LAST_GRACE) {
      reduceTo(available, now);
    } else if (now - since >= GRACE && now - disappearedAt >= GRACE) {
      boolean isLastExcused =
          verdict == Verdict.REPLICAS_FAILED || (online.isEmpty() && verdict != Verdict.DOUBTED);
      reduceTo(Math.max(available, isLastExcused ? 0 : 1), now);
    }
    shortfall = available >= required ? null : shortfall;
  }

  private void reduceTo(int number, long now) {
    if (number < required) {
      missed = Math.max(required, now - missedUntil < 0 ? missed : 0);
      missedUntil = now + MISSED_FOR;
      required = number;
      hasSlowReplica = acknowledging(MAX_HEALTHY_LAG) > number;
      postponeTrial(now);
    }
  }

  private @Nullable Shortfall shortfallAt(long now) {
    return shortfall != null && now - shortfall.seenAt <= GRACE ? shortfall : null;
  }

  private int acknowledging(long maxLag) {
    return (int)
        online.stream().filter(one -> one.hasAcknowledged() && one.lag() <= maxLag).count();
  }

  private int responsive() {
    return (int) online.stream().filter(one -> one.lag() <= MAX_HEALTHY_LAG).count();
  }

  int required() {
    return required;
  }

  /** Returns the required replicas, and those whose trial is due. */
  int awaited(long now) {
    return online.size() > required && now - nextTrialAt >= 0
        ? Math.max(required, responsive())
        : required;
  }

  /** Returns how many replicas an administrator would expect to be required. */
  int expected(long now) {
    return Math.max(acknowledging(Long.MAX_VALUE), now - missedUntil < 0 ? missed : 0);
  }

  boolean isFailoverChecked() {
    return isFailoverChecked;
  }

  boolean exist() {
    return required > 0 || !online.isEmpty();
  }

  boolean isShort(long now) {
    return shortfallAt(now) != null;
  }
}
