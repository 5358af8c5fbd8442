// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.primary.policy.Observation.ConnectFailed;
import io.monolock.redis.primary.policy.Observation.Connected;
import io.monolock.redis.primary.policy.Observation.Disconnected;
import io.monolock.redis.primary.policy.Observation.NoVote;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.Observation.Report;
import io.monolock.redis.primary.policy.Observation.Unreachable;
import io.monolock.redis.primary.policy.Observation.Vote;
import io.monolock.redis.support.Address;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The policy with Sentinels, which disagree during every failover and while one is partitioned or
 * misconfigured. The highest configuration epoch wins, as it does among the Sentinels, then the
 * most votes. The order in which the answers arrive or change does not count.
 *
 * <p>{@link #apply} changes only a copy, so every instance that a caller sees is immutable.
 */
public final class SentinelVotes implements PrimaryPolicy {
  /** An address, with the highest epoch and the number of the votes for it. */
  private record Tally(Address primary, long epoch, long votes) {}

  private final int listed;
  private final Map<Integer, Vote> votes = new TreeMap<>();
  private final Map<Integer, StoreFailure> failures = new TreeMap<>();

  /** The Sentinels that have named the elected address since it was elected. */
  private final Set<Integer> voters = new HashSet<>();

  private Decision decision = new Decision.None(null);
  private @Nullable Tally elected;
  private @Nullable Long firstAnswerAt;
  private long term;

  // What is known about the server at the elected address.
  private @Nullable String server;
  private boolean isConnected;
  private boolean isReplica;
  private boolean isUnreachable;

  private SentinelVotes(int listed) {
    this.listed = listed;
  }

  /** Returns the initial state for a number of configured Sentinels. */
  public static PrimaryPolicy of(int listed) {
    return new SentinelVotes(listed);
  }

  @Override
  public PrimaryPolicy apply(Observation observation, long now) {
    SentinelVotes next = copy();
    next.record(observation, now);
    next.elect(now);
    next.decision = next.decide();
    return next;
  }

  private SentinelVotes copy() {
    SentinelVotes copy = new SentinelVotes(listed);
    copy.votes.putAll(votes);
    copy.failures.putAll(failures);
    copy.voters.addAll(voters);
    copy.elected = elected;
    copy.firstAnswerAt = firstAnswerAt;
    copy.term = term;
    copy.server = server;
    copy.isConnected = isConnected;
    copy.isReplica = isReplica;
    copy.isUnreachable = isUnreachable;
    return copy;
  }

  private void record(Observation observation, long now) {
    if (observation instanceof Vote vote) {
      firstAnswerAt = firstAnswerAt == null ? now : firstAnswerAt;
      failures.remove(vote.sentinel());
      votes.put(vote.sentinel(), vote);
    } else if (observation instanceof NoVote silence) {
      votes.remove(silence.sentinel());
      failures.put(silence.sentinel(), silence.failure());
    } else if (observation instanceof Connected connection) {
      if (isElected(connection.primary().endpoint().name())) {
        record(connection.primary());
        isConnected = true;
      }
    } else if (observation instanceof Report report && isElected(report.endpoint().name())) {
      record(report);
    } else if (observation instanceof ConnectFailed) {
      isUnreachable = !isConnected;
    } else if (observation instanceof Disconnected) {
      isConnected = false;
    }
  }

  private void record(Report report) {
    if (report instanceof Primary primary) {
      if (server != null && !server.equals(primary.server())) {
        leave();
      }
      server = primary.server();
      isReplica = false;
      isUnreachable = false;
    } else if (report instanceof Replica replica) {
      // A replica at the same address may be another server, as long as the chosen one works.
      if (!isConnected || (server != null && server.equals(replica.server()))) {
        if (!isReplica) {
          leave();
        }
        isReplica = true;
      }
    } else if (report instanceof Unreachable) {
      isReplica = false;
      isUnreachable = !isConnected;
    }
  }

  private void leave() {
    server = null;
    isConnected = false;
    isReplica = false;
    isUnreachable = false;
    term++;
  }

  private void elect(long now) {
    List<Vote> valid = votes.values().stream().filter(vote -> !isOverruled(vote)).toList();
    Tally best = best(valid);
    if (best == null || (elected == null && waitsForFirstAnswers(best, now))) {
      return;
    }
    if (elected == null) {
      elected = best;
    }
    for (Tally tally : tallies(valid)) {
      // The epoch decreases only if the Sentinels were set up again.
      if (isElected(tally.primary) && (tally.epoch >= elected.epoch || isMajority(tally.votes))) {
        elected = tally;
      }
    }
    if (!isElected(best.primary) && replaces(best, elected)) {
      elected = best;
      voters.clear();
      leave();
    }
    votes.values().stream()
        .filter(vote -> isElected(vote.primary()))
        .forEach(vote -> voters.add(vote.sentinel()));
  }

  /** A Sentinel that was left out of a reconfiguration keeps its epoch for a dead address. */
  private boolean isOverruled(Vote vote) {
    return vote.isDown()
        && tallies(votes.values()).stream()
            .anyMatch(other -> !other.primary.equals(vote.primary()) && isMajority(other.votes));
  }

  private @Nullable Tally best(List<Vote> valid) {
    return tallies(valid).stream()
        .max(
            Comparator.comparingLong(Tally::epoch)
                .thenComparingLong(Tally::votes)
                .thenComparing(tally -> isElected(tally.primary) != isUnusable())
                .thenComparing(tally -> tally.primary.toString()))
        .orElse(null);
  }

  private static Collection<Tally> tallies(Collection<Vote> votes) {
    return votes.stream()
        .collect(
            Collectors.toMap(
                Vote::primary,
                vote -> new Tally(vote.primary(), vote.epoch(), 1),
                (a, b) -> new Tally(a.primary, Math.max(a.epoch, b.epoch), a.votes + b.votes)))
        .values();
  }

  private boolean waitsForFirstAnswers(Tally best, long now) {
    return !isMajority(best.votes)
        && votes.size() + failures.size() < listed
        && firstAnswerAt != null
        && now - firstAnswerAt < GRACE.toNanos();
  }

  /** A minority without a higher epoch may be stale, and be all that is reachable. */
  private boolean replaces(Tally best, Tally current) {
    List<Vote> against = votes.values().stream().filter(v -> !isElected(v.primary())).toList();
    boolean isAbandoned =
        against.size() == votes.size()
            && against.stream().anyMatch(vote -> voters.contains(vote.sentinel()));
    return best.epoch > current.epoch
        || isMajority(against.size())
        || (best.epoch == current.epoch && (isUnusable() || isAbandoned));
  }

  private Decision decide() {
    if (elected == null || (votes.isEmpty() && !isConnected)) {
      return new Decision.None(whyNoVote());
    }
    if (isReplica) {
      return new Decision.None(
          new StoreFailure(
              Reason.SERVER_STATE,
              true,
              "The Sentinels name %s, which is a READONLY replica; a failover may be in progress"
                  .formatted(elected.primary),
              null));
    }
    return new Decision.Use(Endpoint.of(elected.primary), server);
  }

  /** The failure is permanent only if it is permanent for every Sentinel. */
  private @Nullable StoreFailure whyNoVote() {
    Collection<StoreFailure> all = failures.values();
    if (all.size() < listed || all.stream().anyMatch(e -> e.isTransient() && e.isInDoubt())) {
      return null;
    }
    StoreFailure first = all.iterator().next();
    boolean isTransient = all.stream().anyMatch(StoreFailure::isTransient);
    return new StoreFailure(
        isTransient || first.isInDoubt() ? Reason.UNAVAILABLE : first.reason(),
        isTransient,
        all.stream()
            .map(StoreFailure::getMessage)
            .distinct()
            .collect(Collectors.joining("; ", "No Sentinel named the primary: ", "")),
        first);
  }

  private boolean isElected(Address address) {
    return elected != null && elected.primary.equals(address);
  }

  private boolean isUnusable() {
    return isReplica || isUnreachable;
  }

  private boolean isMajority(long count) {
    return count > listed / 2;
  }

  @Override
  public Decision decision() {
    return decision;
  }

  @Override
  public long term() {
    return term;
  }

  /** The Sentinels watch the servers; only a replica that they name is watched here. */
  @Override
  public Set<Endpoint> monitored() {
    return isReplica && elected != null ? Set.of(Endpoint.of(elected.primary)) : Set.of();
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }
}
