// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.command;

import io.monolock.store.Grant;
import io.monolock.store.Incarnation;
import io.monolock.store.StoreFailure;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Decodes script replies as reply.lua describes, and encodes common arguments. */
public final class ScriptReplies {

  /** A batch has reached its bound on work before this call, which must be sent again. */
  public static final long SKIPPED = 2;

  private static final int AHEAD_SHIFT = 36;
  private static final long FOREVER = (1L << AHEAD_SHIFT) - 1;
  private static final int MAX_AHEAD = 1_023;
  private static final long SHARED = 1L << 46;
  private static final long HOLDS_SOME = 1L << 47;

  private static volatile Millis lastMillis = new Millis(Duration.ZERO, "0");

  private ScriptReplies() {}

  /**
   * The reply to an acquisition or transfer.
   *
   * @param code the result
   * @param blockedAt the index of the lock key that caused the refusal of a FIFO attempt
   * @param isReserved whether the free permits of that key belong to earlier waiters
   * @param delayMillis if positive, the time after which to react to any change of that key or its
   *     queue
   * @param blockers the tokens of the earlier waiters for that key whose departure to wait for
   * @param incarnation present if a quorum member granted the keys
   */
  public record Reply(
      long code,
      int blockedAt,
      boolean isReserved,
      long delayMillis,
      List<String> blockers,
      Optional<Incarnation> incarnation) {

    public static Reply of(long code) {
      return new Reply(code, 0, false, 0, List.of(), Optional.empty());
    }

    /** Decodes a code, or a list as described in attempt.lua and acquire_as_member.lua. */
    public static Reply decode(Object reply) {
      if (!(reply instanceof List<?> list)) {
        return of((Long) reply);
      }
      long code = (Long) list.get(0);
      if (list.size() == 1) {
        return of(code);
      }
      if (code > 0) {
        var server = new Incarnation((String) list.get(1), Duration.ofMillis((Long) list.get(2)));
        return new Reply(code, 0, false, 0, List.of(), Optional.of(server));
      }
      int blockedAt = ((Long) list.get(1)).intValue() - 1;
      List<String> blockers = list.stream().skip(4).map(String.class::cast).toList();
      return new Reply(
          code, blockedAt, (Long) list.get(2) == 1, (Long) list.get(3), blockers, Optional.empty());
    }

    public boolean isGranted() {
      return code > 0;
    }

    /** Throws the reason why the grant does not count, if this is a grant and there is one. */
    public Reply unless(@Nullable StoreFailure unconfirmed) {
      if (unconfirmed != null && isGranted()) {
        throw isFresh() ? unconfirmed.afterFreshGrant() : unconfirmed;
      }
      return this;
    }

    private boolean isFresh() {
      return code % 2 == 0;
    }

    /** Whether the current holder of a transfer did not hold all keys. */
    boolean isNotHeld() {
      return code == 0;
    }

    /** Whether a FIFO attempt was refused although its token holds some of the keys. */
    public boolean holdsSomeKeys() {
      return code < 0 && ((-1 - code) & HOLDS_SOME) != 0;
    }

    public Grant grant(boolean fenced) {
      if (isGranted()) {
        long number = code / 2;
        return new Grant.Granted(
            isFresh(),
            fenced ? OptionalLong.of(number) : OptionalLong.empty(),
            incarnation,
            !fenced && number > 1);
      }
      long busy = -1 - code;
      long remaining = busy & FOREVER;
      return new Grant.Busy(
          remaining == FOREVER ? Optional.empty() : Optional.of(Duration.ofMillis(remaining)),
          (int) (busy >> AHEAD_SHIFT) & MAX_AHEAD,
          (busy & SHARED) != 0);
    }

    /** Omits the blockers' tokens. */
    @Override
    public String toString() {
      return "Reply[" + code + "]";
    }
  }

  /** Returns whether the reply to one acquisition or transfer is a grant, without decoding it. */
  static boolean isGrant(Object reply) {
    Object code = reply instanceof List<?> list && !list.isEmpty() ? list.get(0) : reply;
    return code instanceof Long number && number > 0;
  }

  /** Returns the time that a caller has waited, in microseconds. */
  public static String waited(@Nullable Turn turn) {
    return turn == null ? "0" : Long.toString(TimeUnit.MICROSECONDS.convert(turn.waited()));
  }

  /**
   * Returns the milliseconds as text. The result is cached, because most locks have the same TTL.
   */
  public static String millis(Duration duration) {
    Millis last = lastMillis;
    if (!last.duration.equals(duration)) {
      last = new Millis(duration, Long.toString(duration.toMillis()));
      lastMillis = last;
    }
    return last.text;
  }

  private record Millis(Duration duration, String text) {}
}
