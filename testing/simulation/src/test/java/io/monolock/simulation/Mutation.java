// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

/** A one-line bug in a script or a waiting class of the core module. */
enum Mutation {
  ACQUIRE_WITHOUT_NX("redis/acquire.lua", "value, 'NX', 'PX', ttl)", "value, 'PX', ttl)"),
  WAKE_UP_DURING_ATTEMPT_IS_DROPPED(
      "engine/queue/AttemptSchedule.java", "woken = true;", "woken = !inFlight;"),
  RELEASE_IGNORES_TOKEN(
      "redis/release.lua", " and string.sub(value, 1, TOKEN_LENGTH) == token", ""),
  EXTENSION_HAS_NO_EFFECT("redis/extend.lua", "< tonumber(ttl) then", "< 0 then"),
  SHARED_EXTENSION_OMITS_LOCK_KEY(
      "redis/extend_shared.lua", "redis.call('PEXPIREAT', KEYS[lock], expiry)", ""),
  ONE_PERMIT_TOO_MANY("redis/holders.lua", "live + weight > permits", "live > permits"),
  READERS_PASS_WRITERS("redis/queue.lua", " or earlier == Queue.EXCLUSIVE", ""),
  LEAVING_KEEPS_ENTRY("redis/leave.lua", "Queue.remove(queue, entry)", ""),
  FENCING_TOKEN_IS_REUSED(
      "redis/fence.lua", "issued = reuse and highest", "issued = highest > 0 and highest"),
  GRANT_KEEPS_TICKET("redis/attempt.lua", "redis.call('DEL', KEYS[ticket])", ""),
  TRANSFER_IGNORES_QUEUE(
      "redis/acquire_fair.lua", "if refusal then", "if refusal and not from then"),
  OVERFLOW_IS_SERVED_LAST_FIRST(
      "redis/overflow.lua", "min, max, 'BYSCORE', 'LIMIT'", "max, min, 'BYSCORE', 'REV', 'LIMIT'"),
  PERMIT_WAITER_IGNORES_HOLDERS(
      "redis/waiting/QueueWatch.java",
      "if (needsPermit && (wasTracked",
      "if (!needsPermit && (wasTracked"),
  WAITER_STOPS_LISTENING(
      "redis/waiting/WakeUps.java", "        listenToLockKeys();\n      }", "      }"),
  WAITING_TIME_IS_NOT_REPORTED("redis/locks/QueuedLocks.java", "waited(turn))", "waited(null))"),
  HANDOFF_DOES_NOT_ADVANCE_THE_QUEUE(
      "engine/queue/WaitQueue.java", "advance();\n    unneeded.close();", "unneeded.close();"),
  INHERITED_ENTRY_STAYS("engine/queue/Place.java", "&& !hasCurrentEntry();", "&& !hasEntry();"),
  PARKED_ATTEMPT_NEEDS_NO_ENTRY(
      "redis/request.lua", "isParked = ARGV[ARG.entry] == '3'", "isParked = false"),
  PERMITS_ARE_GRANTED_ONE_BY_ONE(
      "redis/queue.lua",
      "if waiter.kind == Queue.PERMIT and entry.kind == Queue.PERMIT then",
      "if false then"),
  DEFAULT_WAITERS_DO_NOT_QUEUE("engine/queue/QueueingPolicy.java", "&& notified &&", "&& false &&"),
  WAKE_UPS_ARE_DEFERRED(
      "engine/queue/WakeUpBackoff.java",
      "Math.max(MIN_GAP, Math.min(half",
      "Math.max(AttemptSchedule.POLL_INTERVAL, Math.min(half");

  /** Relative to the package {@code io.monolock}. */
  final String file;

  final String original;
  final String replacement;

  Mutation(String file, String original, String replacement) {
    this.file = file;
    this.original = original;
    this.replacement = replacement;
  }

  /** Returns where the search starts, to save time: a seed that is known to expose the bug. */
  int firstSeed() {
    return switch (this) {
      case WAKE_UP_DURING_ATTEMPT_IS_DROPPED -> 1_552;
      case SHARED_EXTENSION_OMITS_LOCK_KEY -> 34;
      case ONE_PERMIT_TOO_MANY -> 81;
      case READERS_PASS_WRITERS -> 437;
      case LEAVING_KEEPS_ENTRY -> 16;
      case FENCING_TOKEN_IS_REUSED -> 30;
      case GRANT_KEEPS_TICKET -> 233;
      case TRANSFER_IGNORES_QUEUE -> 136;
      case OVERFLOW_IS_SERVED_LAST_FIRST -> 62;
      case PERMIT_WAITER_IGNORES_HOLDERS -> 35;
      case WAITER_STOPS_LISTENING -> 222;
      case WAITING_TIME_IS_NOT_REPORTED -> 34;
      case HANDOFF_DOES_NOT_ADVANCE_THE_QUEUE -> 355;
      case INHERITED_ENTRY_STAYS -> 391;
      case PARKED_ATTEMPT_NEEDS_NO_ENTRY -> 324;
      case PERMITS_ARE_GRANTED_ONE_BY_ONE -> 499;
      case DEFAULT_WAITERS_DO_NOT_QUEUE -> 222;
      case WAKE_UPS_ARE_DEFERRED -> 29;
      default -> 1;
    };
  }

  /** Returns whether loads expose the bug so much sooner that random scenarios are skipped. */
  boolean needsLoad() {
    return switch (this) {
      case WAKE_UP_DURING_ATTEMPT_IS_DROPPED,
          ONE_PERMIT_TOO_MANY,
          LEAVING_KEEPS_ENTRY,
          GRANT_KEEPS_TICKET,
          OVERFLOW_IS_SERVED_LAST_FIRST,
          PERMIT_WAITER_IGNORES_HOLDERS,
          WAITER_STOPS_LISTENING,
          HANDOFF_DOES_NOT_ADVANCE_THE_QUEUE,
          INHERITED_ENTRY_STAYS,
          PARKED_ATTEMPT_NEEDS_NO_ENTRY,
          PERMITS_ARE_GRANTED_ONE_BY_ONE,
          DEFAULT_WAITERS_DO_NOT_QUEUE,
          WAKE_UPS_ARE_DEFERRED ->
          true;
      default -> false;
    };
  }
}
