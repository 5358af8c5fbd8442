// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import io.monolock.redis.durability.Observation.Acknowledgements;
import io.monolock.redis.durability.Observation.ConnectFailed;
import io.monolock.redis.durability.Observation.Evictions;
import io.monolock.redis.durability.Observation.Failover;
import io.monolock.redis.durability.Observation.Verdict;
import io.monolock.redis.durability.Observation.WaitAccess;
import io.monolock.redis.durability.Reading.Source;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the grants of a primary count; docs/contributing/connections.md lists the rules.
 * An immutable value without I/O or a clock: {@link #apply} changes only a copy. Times are
 * monotonic nanoseconds.
 */
public final class GrantPolicy {

  /** The time in which the holders of a restarted server's locks reconnect and check them. */
  private static final long SETTLING_TIME = Duration.ofSeconds(3).toNanos();

  /** The time in which the holder of an evicted lock notices that, with the default TTL. */
  private static final long EVICTION_COUNTS_FOR = Duration.ofMinutes(1).toNanos();

  private static final long MAX_AGE = Duration.ofSeconds(1).toNanos();
  private static final long MAX_AGE_IF_HIDDEN = Duration.ofMinutes(1).toNanos();

  private static final String TURN_OFF =
      "turn waiting off with RedisLockStore.Builder.replicas(0, ...) or monolock.replicas.count=0";

  private Reading reading = Reading.refused("", Source.HIDDEN);
  private AwaitedReplicas replicas;
  private WaitAccess waitAccess = WaitAccess.UNKNOWN;
  private long readAt;
  private long evictedKeys;
  private long evictedAt;
  private long connectFailedAt;
  private long settledAt;

  /** Creates the policy for a primary that has not been read yet. */
  public GrantPolicy(long now) {
    replicas = new AwaitedReplicas(List.of(), now);
    readAt = now - MAX_AGE_IF_HIDDEN;
    evictedAt = now - EVICTION_COUNTS_FOR;
    connectFailedAt = now - SETTLING_TIME;
    settledAt = now;
  }

  private GrantPolicy(GrantPolicy other) {
    reading = other.reading;
    replicas = new AwaitedReplicas(other.replicas);
    waitAccess = other.waitAccess;
    readAt = other.readAt;
    evictedKeys = other.evictedKeys;
    evictedAt = other.evictedAt;
    connectFailedAt = other.connectFailedAt;
    settledAt = other.settledAt;
  }

  /** Returns the state after an observation. */
  public GrantPolicy apply(Observation observation, long now) {
    GrantPolicy next = new GrantPolicy(this);
    if (observation instanceof Reading latest) {
      next.onReading(latest, now);
    } else if (observation instanceof Evictions evictions) {
      next.onEvictions(evictions.count(), now);
    } else if (observation instanceof Acknowledgements reply) {
      next.replicas.onAcknowledged(reply, now);
    } else if (observation instanceof Verdict verdict) {
      next.replicas.onVerdict(verdict);
    } else if (observation instanceof Failover failover) {
      next.replicas.onFailoverChecked(failover.isInProgress(), now);
    } else if (observation instanceof WaitAccess access) {
      next.waitAccess = access;
    } else if (observation instanceof ConnectFailed) {
      next.connectFailedAt = now;
    }
    return next;
  }

  private void onReading(Reading latest, long now) {
    boolean isSameServer = latest.isOfSameServer(reading);
    if (!isSameServer) {
      if (isRestart(latest, now)) {
        // A server that loads its data accepts connections long after its start.
        long upFor =
            Math.min(Duration.ofSeconds(latest.uptime() - 1).toNanos(), now - connectFailedAt);
        settledAt = now - Math.max(0, upFor) + SETTLING_TIME;
      }
      replicas = new AwaitedReplicas(latest.isPrimary() ? latest.replicas() : List.of(), now);
      waitAccess = WaitAccess.UNKNOWN;
    }
    if (isSameServer && reading.source() == Source.INFO) {
      onEvictions(latest.memory().evictedKeys(), now);
    }
    if (latest.isPrimary() && latest.source().revealsReplicas()) {
      replicas.onReading(latest.replicas(), now);
    }
    evictedKeys = latest.memory().evictedKeys();
    reading = latest;
    readAt = now;
  }

  /**
   * A promoted replica was already running when its primary was last read. The uptime can be off by
   * a second, in which case the address decides.
   */
  private boolean isRestart(Reading latest, long now) {
    long tolerance = latest.address().equals(reading.address()) ? -1 : 1;
    return reading.runId() != null
        && latest.runId() != null
        && Duration.ofSeconds(latest.uptime() + tolerance).toNanos() <= now - readAt;
  }

  /** An administrator can reset the counter. */
  private void onEvictions(long count, long now) {
    evictedAt = count != evictedKeys && count > 0 ? now : evictedAt;
    evictedKeys = count;
  }

  // Decisions

  /** Returns why no lock may be granted now, or null. A replica rejects the attempt by itself. */
  public @Nullable StoreFailure refusal(GrantRules rules, long now) {
    if (!reading.isPrimary()) {
      return null;
    }
    String denial = denial(rules);
    if (denial != null) {
      return new StoreFailure(Reason.PERMISSION, false, denial, null);
    }
    if (isEvicting(rules, now)) {
      return notDurable(
          "Redis is evicting keys, which may include held locks. Set maxmemory-policy to"
              + " noeviction, keep locks on another server, or accept two holders with"
              + " RedisLockStore.Builder.allowEviction(true) or monolock.allow-eviction=true");
    }
    return now - settledAt < 0 && !rules.isMember()
        ? notDurable(
            "Redis has just restarted, and an earlier holder may not have noticed yet. Retry in 3"
                + " seconds, or set waitForStore for a single attempt")
        : null;
  }

  private static StoreFailure notDurable(String why) {
    return new StoreFailure(Reason.NOT_DURABLE, true, "The lock was not granted: " + why, null);
  }

  private @Nullable String denial(GrantRules rules) {
    if (rules.isStrict() && waitAccess == WaitAccess.MISSING) {
      return "Redis does not offer WAIT, as on some managed services; remove"
          + " RedisLockStore.Builder.replicas or monolock.replicas.count";
    }
    boolean cannotCount = rules.isAutomatic() && reading.source() == Source.DENIED_WITH_REPLICAS;
    boolean cannotWait =
        waitAccess == WaitAccess.DENIED
            && (rules.isStrict() || (rules.isAutomatic() && replicas.required() > 0));
    return cannotCount || cannotWait
        ? "Grants wait for replicas, but the ACL user may not run %s. Give it +info +wait, or %s"
            .formatted(cannotCount ? "INFO" : "WAIT", TURN_OFF)
        : null;
  }

  /** A server that has evicted keys and is still nearly full will do so again. */
  private boolean isEvicting(GrantRules rules, long now) {
    Reading.Memory memory = reading.memory();
    return checksEvictions(rules)
        && (now - evictedAt < EVICTION_COUNTS_FOR
            || (evictedKeys > 0 && memory.used() > memory.limit() / 10 * 9));
  }

  /** Returns whether a grant counts only once the server has reported its evictions since. */
  public boolean checksEvictions(GrantRules rules) {
    return reading.memory().evictionPolicy() != null
        && reading.memory().limit() > 0
        && !rules.allowsEviction();
  }

  /** Returns the number of replicas without which a grant fails. */
  public int requiredReplicas(GrantRules rules) {
    return followsReplicas(rules) ? replicas.required() : Math.max(0, rules.replicas());
  }

  /** Returns the number of replicas for which a grant waits. */
  public int awaitedReplicas(GrantRules rules, long now) {
    return followsReplicas(rules) && waitAccess != WaitAccess.DENIED
        ? replicas.awaited(now)
        : requiredReplicas(rules);
  }

  private boolean followsReplicas(GrantRules rules) {
    return rules.isAutomatic() && waitAccess != WaitAccess.MISSING;
  }

  // What to observe

  /** Returns whether to read the primary every second, so that changes are dated without grants. */
  public boolean needsPolling(GrantRules rules) {
    return checksEvictions(rules)
        || (followsReplicas(rules) && replicas.exist() && reading.source().revealsReplicas());
  }

  /** Returns whether an attempt must take a reading along. */
  public boolean isStale(GrantRules rules, long now) {
    long age = now - readAt;
    if (age < MAX_AGE) {
      return false;
    }
    if (reading.source().revealsReplicas() || denial(rules) != null) {
      return age >= 2 * MAX_AGE || !needsPolling(rules);
    }
    // Repeated denials would fill the server's ACL log.
    return reading.source() == Source.HIDDEN && age >= MAX_AGE_IF_HIDDEN;
  }

  public boolean needsWaitAccess(GrantRules rules) {
    return (waitAccess == WaitAccess.UNKNOWN || waitAccess == WaitAccess.DENIED)
        && reading.isPrimary()
        && (rules.isStrict() || (rules.isAutomatic() && replicas.exist()));
  }

  public boolean needsFailoverCheck(GrantRules rules) {
    return followsReplicas(rules) && reading.isPrimary() && !replicas.isFailoverChecked();
  }

  public boolean needsVerdict(GrantRules rules, long now) {
    return followsReplicas(rules) && replicas.isShort(now);
  }

  public Reading reading() {
    return reading;
  }

  // Reports

  /** Describes the replicas that do not protect grants, or returns null if all do. */
  public @Nullable String replicaWarning(GrantRules rules, long now) {
    int required = requiredReplicas(rules);
    int expected = replicas.expected(now);
    if (!rules.isAutomatic() || required >= expected) {
      return null;
    }
    return "Grants on %s wait for %s of %s replicas, so a failover can grant a lock twice. %s"
        .formatted(
            reading.address(),
            required,
            expected,
            waitAccess == WaitAccess.MISSING
                ? "The service does not offer WAIT; to accept that, " + TURN_OFF
                : "The others have disconnected or do not confirm in time; check INFO replication");
  }

  /** Returns the problems that an administrator should know about. */
  public List<String> warnings(GrantRules rules, long now) {
    String policy = reading.memory().evictionPolicy();
    String eviction =
        policy == null
            ? null
            : "Redis has maxmemory-policy %s: when it reaches maxmemory it can evict a held lock, and %s. Set maxmemory-policy to noeviction"
                .formatted(policy, rules.allowsEviction() ? "grant it again" : "locking stops");
    return Stream.of(denial(rules), replicaWarning(rules, now), eviction)
        .filter(Objects::nonNull)
        .toList();
  }
}
