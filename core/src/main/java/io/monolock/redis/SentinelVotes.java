// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import java.util.Collections;
import java.util.Comparator;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides which primary to use when Sentinels disagree, as they do during every failover and for as
 * long as one is partitioned. Not thread-safe.
 *
 * <p>The highest configuration epoch wins, as it does among the Sentinels. Where epochs are equal
 * or hidden by an ACL, the Sentinel that changed its answer last wins, then the most common answer.
 * Going back to an older configuration takes a majority: that happens when Sentinels are set up
 * again, but must not happen when only a stale one is reachable.
 */
final class SentinelVotes {

  static final long UNKNOWN_EPOCH = -1;

  /**
   * The latest answer of a Sentinel.
   *
   * @param change orders the observed changes of answer; 0 if none was observed
   */
  private record Vote(Address primary, long epoch, long change) {}

  private static final Comparator<Vote> BY_RECENCY =
      Comparator.comparingLong(Vote::epoch).thenComparingLong(Vote::change);

  private final int sentinels;
  private final Map<Integer, Vote> votes = new TreeMap<>();
  private long changes;
  private @Nullable Vote elected;
  private boolean unusable;

  SentinelVotes(int sentinels) {
    this.sentinels = sentinels;
  }

  /** Records an answer and returns the primary to use. */
  Address vote(int sentinel, Address primary, long epoch) {
    Vote previous = votes.get(sentinel);
    long change = 0;
    if (previous != null) {
      change = previous.primary.equals(primary) ? previous.change : ++changes;
    }
    votes.put(sentinel, new Vote(primary, epoch, change));
    Vote best =
        Collections.max(
            votes.values(),
            BY_RECENCY.thenComparingLong(this::support).thenComparing(this::winsTie));
    if (elected == null
        || BY_RECENCY.compare(best, elected) > 0
        || isMajority(support(best))
        || (unusable && best.epoch == elected.epoch)) {
      elected = best;
    }
    unusable = false;
    return elected.primary;
  }

  /** Drops the answer of a Sentinel that no longer responds. */
  void withdraw(int sentinel) {
    votes.remove(sentinel);
  }

  /** Lets another answer of the same epoch win, because the primary is unreachable or a replica. */
  void primaryUnusable() {
    unusable = true;
    votes.replaceAll((sentinel, vote) -> new Vote(vote.primary, vote.epoch, 0));
  }

  boolean isMajority(long count) {
    return count > sentinels / 2;
  }

  private long support(Vote vote) {
    return votes.values().stream().filter(other -> other.primary.equals(vote.primary)).count();
  }

  private boolean winsTie(Vote vote) {
    boolean isElected = elected != null && elected.primary.equals(vote.primary);
    return isElected != unusable;
  }
}
