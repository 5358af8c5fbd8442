// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static io.monolock.store.StoreProblem.Reason.MISUSE;
import static io.monolock.store.StoreProblem.Reason.NOT_REPLICATED;
import static io.monolock.store.StoreProblem.Reason.PERMISSION;
import static io.monolock.store.StoreProblem.Reason.SERVER_STATE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;

import io.lettuce.core.RedisCommandExecutionException;
import io.monolock.store.StoreProblem.Reason;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A row in the table that classifies the server's error replies. The first matching row applies.
 *
 * <p>The error code, which is the first word, is matched first. The whole reply is searched only if
 * the code is generic, as for a script error in Redis 6, because the reply may contain a key, which
 * can be any text.
 */
public record ErrorReply(Reason reason, boolean isTransient, String description, Pattern text) {

  static final String MODE_CONFLICT =
      "A token cannot hold a key both exclusively and shared; release it before changing the mode";

  /** The fix for a cluster node that is used as a single server. */
  public static final String USE_CLUSTER_CLIENT =
      "use a RedisClusterClient or, with Spring Boot, set spring.data.redis.cluster.nodes instead"
          + " of a host or URL";

  private static final ErrorReply REDIRECTION =
      permanentError(
          MISUSE, "Redis runs in cluster mode; " + USE_CLUSTER_CLIENT, code("MOVED|ASK"));

  private static final ErrorReply OUT_OF_MEMORY =
      transientError(
          "Redis is out of memory; raise maxmemory or delete data that is no longer needed",
          code("OOM"));

  private static final ErrorReply READ_ONLY_REPLICA =
      transientError(
          "Redis is a read-only replica; connect to the primary",
          code("READONLY|UNBLOCKED|MASTERDOWN|REDIRECT")
              + "|cannot be used with replica|on a stale replica");

  private static final ErrorReply DENIAL =
      permanentError(
          PERMISSION,
          "Redis denied access; check the ACL user's password, its commands and its key patterns",
          code("NOPERM|NOAUTH|WRONGPASS|DENIED")
              + "|The user executing the script|ACL failure in script|invalid password"
              + "|invalid username-password|AUTH <password> called without any password"
              + "|no password is set");

  /**
   * What MOVED, ASK, TRYAGAIN and CLUSTERDOWN become inside a script. The scripts declare all their
   * keys, so these errors can only come from the state of the cluster.
   */
  private static final ErrorReply SLOT_UNAVAILABLE =
      transientError(
          "The hash slot is unavailable while Redis is failing over, resharding or scaling",
          "access a non local key|while the cluster is down|access a slot not served"
              + "|during rehashing of the slot");

  private static final ErrorReply ANY = permanentError(SERVER_STATE, "Redis returned an error", "");

  private static final List<ErrorReply> ALL =
      List.of(
          permanentError(
              MISUSE,
              "Cannot read or issue a fencing token; check the key with the suffix :fence",
              "^FENCE\\b"),
          permanentError(MISUSE, MODE_CONFLICT, "^MODE\\b"),
          permanentError(
              MISUSE,
              "A token cannot raise its weight; release its permits before asking for more",
              "^WEIGHT\\b"),
          permanentError(
              PERMISSION,
              "Redis does not offer WAIT, as on some managed services",
              "(?i)^ERR unknown command ['`]wait['`]"),
          permanentError(
              PERMISSION,
              "Redis lacks a command; it must be version 6.2 or newer and must not rename or"
                  + " disable EVAL, EVALSHA, SET, SETRANGE, GETEX, PTTL, PEXPIRE, DEL and TIME",
              "(?i:unknown (?:\\w+ )?command)|This (?:\\w+ )?command is not allowed from script"),
          DENIAL,
          READ_ONLY_REPLICA,
          transientError("Redis is still loading its data", code("LOADING")),
          transientError(
              "Redis is busy with a long-running script or module command", code("BUSY")),
          transientError(
              "An administrator killed the script before it wrote anything",
              "Script killed by user"),
          transientError("The script is missing from the script cache", code("NOSCRIPT")),
          transientError(
              "Redis has too many connections; close some or raise maxclients",
              "max number of clients"),
          OUT_OF_MEMORY,
          transientError(
              "Redis rejects writes because it cannot persist data; check its log and disk",
              code("MISCONF")),
          new ErrorReply(
              NOT_REPLICATED,
              true,
              "Redis has fewer healthy replicas than min-replicas-to-write requires",
              Pattern.compile(code("NOREPLICAS"))),
          transientError(
              "The hash slot is being migrated and the lock's keys are not all on one node; finish the migration",
              code("TRYAGAIN")),
          transientError("Redis Cluster is down, failing over or resharding", code("CLUSTERDOWN")),
          SLOT_UNAVAILABLE,
          permanentError(
              MISUSE,
              "A key holds another type of data; use a different lock key or set a key prefix",
              code("WRONGTYPE")),
          permanentError(MISUSE, "The key holds application data, not a lock", code("NOLOCK")),
          permanentError(
              MISUSE,
              "All keys of a lock must be in one hash slot. Give keys that are locked together"
                  + " the same {hash tag}. For a cluster behind one address, also set"
                  + " RedisLockStore.Builder.hashTagAuxiliaryKeys(true) or"
                  + " monolock.hash-tag-auxiliary-keys=true",
              code("CROSSSLOT") + "|hash to the same slot"),
          REDIRECTION,
          permanentError(
              MISUSE,
              "Redis does not run in cluster mode; use a RedisClient",
              "cluster support disabled"),
          permanentError(
              MISUSE,
              "Redis does not have the database that the RedisURI selects",
              "DB index|SELECT is not allowed"),
          transientError("The proxy currently has no server for the keys", "no upstream host"),
          new ErrorReply(
              UNKNOWN_OUTCOME,
              true,
              "The script ran out of memory, so the call may have partly taken effect",
              Pattern.compile("not enough memory")),
          new ErrorReply(
              UNKNOWN_OUTCOME,
              true,
              "The proxy lost its connection to Redis, so the call may or may not have taken effect",
              Pattern.compile("(?i)upstream|connection|\\bconn\\b")),
          ANY);

  private static ErrorReply transientError(String description, String text) {
    return new ErrorReply(SERVER_STATE, true, description, Pattern.compile(text));
  }

  private static ErrorReply permanentError(Reason reason, String description, String text) {
    return new ErrorReply(reason, false, description, Pattern.compile(text));
  }

  private static String code(String codes) {
    return "(?:^|-|: |ERR )(?:" + codes + ")\\b";
  }

  /** Returns the row for the error reply that caused a failure, or null if there is none. */
  public static @Nullable ErrorReply in(Throwable error) {
    String text = textIn(error);
    return text == null ? null : of(text);
  }

  /** The error reply that caused a failure, or null if there is none. */
  public static @Nullable String textIn(Throwable error) {
    for (Throwable t = error; t != null; t = t.getCause()) {
      if (t instanceof RedisCommandExecutionException) {
        return String.valueOf(t.getMessage());
      }
    }
    return null;
  }

  /** Returns the row for a text that contains an error reply. */
  public static ErrorReply of(@Nullable String text) {
    String reply = String.valueOf(text);
    ErrorReply byCode = find(reply.replaceFirst("(?s) .*", ""));
    return byCode.equals(ANY) ? find(reply) : byCode;
  }

  private static ErrorReply find(String text) {
    return ALL.stream().filter(row -> row.text.matcher(text).find()).findFirst().orElseThrow();
  }

  /** Whether the server rejected the user's login, or denied a key or command. */
  public static boolean isDenial(Throwable error) {
    return DENIAL.equals(in(error));
  }

  boolean isOutOfMemory() {
    return equals(OUT_OF_MEMORY);
  }

  /** Whether a cluster node replied that another node has the keys. */
  public static boolean isRedirection(Throwable error) {
    return REDIRECTION.equals(in(error));
  }

  /** Whether the state of the cluster aborted a running script. */
  public static boolean isSlotUnavailable(Throwable error) {
    return SLOT_UNAVAILABLE.equals(in(error));
  }

  /** Returns whether the error is a reply that no rule recognizes. */
  static boolean isUnknown(Throwable error) {
    return ANY.equals(in(error));
  }

  /** Whether the server replied that it is a replica or is becoming one. */
  public static boolean isFromReplica(Throwable error) {
    return READ_ONLY_REPLICA.equals(in(error));
  }
}
