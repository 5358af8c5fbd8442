// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a server at one moment.
 *
 * @param address where the connection has led
 * @param runId changes when the server restarts; null if it is not revealed
 * @param uptime in seconds, which Redis counts at the full seconds of its clock
 * @param isPrimary false only if the server says that it is a replica
 * @param replicas the replicas that are online
 */
public record Reading(
    String address,
    Source source,
    @Nullable String runId,
    long uptime,
    boolean isPrimary,
    List<Replica> replicas,
    Memory memory)
    implements Observation {

  /** The command that has revealed the state, or why none has. */
  public enum Source {
    INFO,
    /** Reveals only the replicas. */
    ROLE,
    /** A proxy or a managed service rejects both commands. */
    HIDDEN,
    /** The ACL user may run neither command. */
    DENIED,
    /** The same, on a topology that implies replicas. */
    DENIED_WITH_REPLICAS;

    public boolean revealsReplicas() {
      return this == INFO || this == ROLE;
    }
  }

  /**
   * A replica.
   *
   * @param hasAcknowledged false while it is still loading its copy of the data
   * @param lag the seconds since its last sign of life
   */
  public record Replica(boolean hasAcknowledged, long lag) {

    /** Until a primary has written this much, a replica that is in sync may report zero too. */
    private static final long FIRST_WRITES = 64 * 1024;

    private static Replica of(long offset, long primaryOffset, long lag) {
      return new Replica(offset > 0 || primaryOffset < FIRST_WRITES, lag);
    }
  }

  /**
   * The memory of a server, in bytes.
   *
   * @param evictionPolicy null unless the policy evicts keys; locks have a TTL, so all such
   *     policies apply to them
   * @param limit zero if there is none
   */
  public record Memory(@Nullable String evictionPolicy, long limit, long used, long evictedKeys) {

    static final Memory UNKNOWN = new Memory(null, 0, 0, 0);
  }

  public static Reading ofInfo(String address, String text) {
    InfoReply info = new InfoReply(text);
    long offset = info.number("master_repl_offset", 0);
    List<Replica> replicas = new ArrayList<>();
    for (int i = 0; info.field("slave" + i) != null; i++) {
      InfoReply line =
          new InfoReply(("," + info.field("slave" + i)).replace(',', '\n').replace('=', ':'));
      if ("online".equals(line.field("state"))) {
        replicas.add(Replica.of(line.number("offset", 0), offset, line.number("lag", 0)));
      }
    }
    String policy = info.field("maxmemory_policy");
    return new Reading(
        address,
        Source.INFO,
        info.field("run_id"),
        Math.min(info.number("uptime_in_seconds", Long.MAX_VALUE), Integer.MAX_VALUE),
        !"slave".equals(info.field("role")),
        List.copyOf(replicas),
        new Memory(
            policy != null && policy.matches("(allkeys|volatile)-[\\w-]+") ? policy : null,
            info.number("maxmemory", Long.MAX_VALUE),
            info.number("used_memory", 0),
            info.number("evicted_keys", 0)));
  }

  public static Reading ofRole(String address, List<?> role) {
    List<Replica> replicas = new ArrayList<>();
    if (role.size() == 3 && role.get(2) instanceof List<?> listed) {
      long offset = InfoReply.parse(role.get(1), 0);
      for (Object entry : listed) {
        if (entry instanceof List<?> replica && replica.size() == 3) {
          replicas.add(Replica.of(InfoReply.parse(replica.get(2), 0), offset, 0));
        }
      }
    }
    boolean isPrimary = role.isEmpty() || !"slave".equals(role.get(0));
    return new Reading(
        address, Source.ROLE, null, 0, isPrimary, List.copyOf(replicas), Memory.UNKNOWN);
  }

  /** Returns the reading of a server that reveals nothing. */
  public static Reading refused(String address, Source why) {
    return new Reading(address, why, null, 0, true, List.of(), Memory.UNKNOWN);
  }

  boolean isOfSameServer(Reading other) {
    return (runId != null && other.runId != null)
        ? runId.equals(other.runId)
        : address.equals(other.address);
  }
}
