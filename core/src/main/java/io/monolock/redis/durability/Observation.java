// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

/** A fact about a primary. */
public sealed interface Observation
    permits Reading,
        Observation.Evictions,
        Observation.Acknowledgements,
        Observation.WaitAccess,
        Observation.Verdict,
        Observation.Failover,
        Observation.ConnectFailed {

  /** The number of keys that the server has evicted since it started. */
  record Evictions(long count) implements Observation {

    /** Reads the reply to {@code INFO stats}. */
    public static Evictions of(String info) {
      return new Evictions(new InfoReply(info).number("evicted_keys", 0));
    }
  }

  /**
   * The reply to {@code WAIT}.
   *
   * @param isForGrant whether it follows a grant; otherwise it may have had no write to wait for
   */
  record Acknowledgements(int awaited, int received, boolean isForGrant) implements Observation {}

  /** Whether the store can use {@code WAIT}. */
  enum WaitAccess implements Observation {
    UNKNOWN,
    ALLOWED,
    DENIED,
    /** The service does not offer the command. */
    MISSING
  }

  /** What the Sentinels or the cluster say about the primary, from the worst to the best. */
  enum Verdict implements Observation {
    /** They do not answer, do not reach it, or are replacing it. */
    DOUBTED,
    /** They reach it and name it, or the topology has neither. */
    UNCHALLENGED,
    /** They also flag all its replicas as failed. */
    REPLICAS_FAILED
  }

  /** Whether the primary was being replaced when it was first read. */
  record Failover(boolean isInProgress) implements Observation {}

  /** A connection could not be opened. */
  record ConnectFailed() implements Observation {}
}
