// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.List;
import java.util.Locale;

/**
 * An event that a worker recorded, written as one line of its JVM's output. Times come from {@link
 * System#nanoTime()}, which is the same clock for all processes on a machine.
 */
sealed interface CallEvent {

  /** The time of the event. */
  long at();

  /** The id of the call. */
  String call();

  /** The number of the client that made the call. */
  default String client() {
    return call().replaceFirst("-.*", "");
  }

  /** Returns the journal line, which {@link #parse} reads. */
  String toLine();

  /** Describes the event, with times in milliseconds since the origin. */
  String describe(long origin);

  /**
   * A caller subscribed.
   *
   * @param call the id of the call
   * @param request the request
   */
  record CallBegan(long at, String call, String request) implements CallEvent {
    @Override
    public String toLine() {
      return String.join("\t", "began", "" + at, call, request);
    }

    @Override
    public String describe(long origin) {
      return "%s ms: %s began %s".formatted(millis(origin, at), call, request);
    }
  }

  /**
   * A caller has to wait: its first attempt was refused, or others are queued ahead of it.
   *
   * @param call the id of the call
   */
  record CallWaits(long at, String call) implements CallEvent {
    @Override
    public String toLine() {
      return String.join("\t", "waits", "" + at, call);
    }

    @Override
    public String describe(long origin) {
      return "%s ms: %s has to wait".formatted(millis(origin, at), call);
    }
  }

  /**
   * A caller received its outcome or cancelled. More than one outcome per call is a violation.
   *
   * @param call the id of the call
   * @param outcome {@code value}, {@code empty}, {@code cancelled}, or the error
   */
  record CallEnded(long at, String call, String outcome) implements CallEvent {

    static final String VALUE = "value";
    static final String EMPTY = "empty";
    static final String CANCELLED = "cancelled";

    @Override
    public String toLine() {
      return String.join("\t", "ended", "" + at, call, outcome);
    }

    @Override
    public String describe(long origin) {
      return "%s ms: %s ended with %s".formatted(millis(origin, at), call, outcome);
    }
  }

  /**
   * A command took longer than expected without faults. This also happens on a busy machine.
   *
   * @param at when it completed or timed out
   * @param call an id that names the client that sent it
   * @param sent when it was sent
   */
  record CommandWasSlow(long at, String call, long sent) implements CallEvent {
    @Override
    public String toLine() {
      return String.join("\t", "slow", "" + at, call, "" + sent);
    }

    @Override
    public String describe(long origin) {
      return "%s ms: %s was slow, sent %s ms"
          .formatted(millis(origin, at), call, millis(origin, sent));
    }
  }

  /**
   * A parked attempt has ended.
   *
   * @param call an id that names the client that parked it
   * @param outcome granted, refused or failed
   */
  record AttemptWasUnparked(long at, String call, String outcome) implements CallEvent {
    @Override
    public String toLine() {
      return String.join("\t", "unparked", "" + at, call, outcome);
    }

    @Override
    public String describe(long origin) {
      return "%s ms: %s was %s".formatted(millis(origin, at), call, outcome);
    }
  }

  /**
   * A handle was held. An invalid handle never becomes valid again, so a handle that is seen valid
   * has been valid since it was received.
   *
   * @param at when it was received
   * @param sent when the command that granted it was sent, or earlier; derived from its deadline
   * @param call the id of the call that received it
   * @param keys the locked keys
   * @param permits the maximum number of concurrent holders that its caller specified
   * @param fifo whether it was requested in a mode with FIFO order
   * @param fencingToken its fencing token, or 0 if it has none
   * @param validUntil when it was last seen valid; {@link #NEVER} if it never was
   * @param invalidSince when it was first seen invalid; {@link #NEVER} if it never was
   * @param notified when its body was cancelled, was notified of the loss, or completed
   * @param schedulingDelay how long its JVM's threads were delayed from invalidSince to notified
   * @param expectsNotification whether its body must be notified of a loss
   * @param revived whether it was seen valid after it was seen invalid
   * @param firstDeadline its deadline when it was received
   */
  record HandleHeld(
      long at,
      long sent,
      String call,
      List<String> keys,
      int permits,
      boolean fifo,
      long fencingToken,
      long validUntil,
      long invalidSince,
      long notified,
      long schedulingDelay,
      boolean expectsNotification,
      boolean revived,
      long firstDeadline)
      implements CallEvent {

    static final long NEVER = Long.MIN_VALUE;

    @Override
    public String toLine() {
      return String.join(
          "\t",
          "held",
          "" + at,
          call,
          "" + sent,
          String.join(",", keys),
          "" + permits,
          "" + fifo,
          "" + fencingToken,
          "" + validUntil,
          "" + invalidSince,
          "" + notified,
          "" + schedulingDelay,
          "" + expectsNotification,
          "" + revived,
          "" + firstDeadline);
    }

    @Override
    public String describe(long origin) {
      return String.format(
              Locale.ROOT,
              "%s ms: %s holds %s%s with fencing token %d; valid until %s ms, invalid since %s ms,",
              millis(origin, at),
              call,
              keys,
              permits == 1 ? "" : isShared() ? " shared" : " of " + permits,
              fencingToken,
              millis(origin, validUntil),
              millis(origin, invalidSince))
          + " notified or ended %s ms, threads delayed by %s ms%s%s"
              .formatted(
                  millis(origin, notified),
                  millis(0, schedulingDelay),
                  expectsNotification ? "" : ", no notification expected",
                  revived ? ", VALID AGAIN" : "");
    }

    /** Returns whether this is a shared lock, which allows any number of holders. */
    boolean isShared() {
      return permits == Integer.MAX_VALUE;
    }

    /** Returns whether both handles may hold a key at the same time. */
    boolean mayOverlap(HandleHeld other) {
      return permits > 1 && other.permits > 1;
    }

    /** Returns whether FIFO order applies between the two handles. */
    boolean isOrderedWith(HandleHeld other) {
      return !mayOverlap(other) || !(isShared() || other.isShared());
    }

    boolean wasValid() {
      return validUntil != NEVER;
    }
  }

  private static String millis(long origin, long at) {
    return at == HandleHeld.NEVER ? "-" : String.format(Locale.ROOT, "%.3f", (at - origin) / 1e6);
  }

  /** Parses a journal line. */
  static CallEvent parse(String line) {
    List<String> fields = List.of(line.split("\t", -1));
    long at = Long.parseLong(fields.get(1));
    String call = fields.get(2);
    return switch (fields.get(0)) {
      case "began" -> new CallBegan(at, call, fields.get(3));
      case "waits" -> new CallWaits(at, call);
      case "slow" -> new CommandWasSlow(at, call, Long.parseLong(fields.get(3)));
      case "unparked" -> new AttemptWasUnparked(at, call, fields.get(3));
      case "ended" -> new CallEnded(at, call, fields.get(3));
      case "held" ->
          new HandleHeld(
              at,
              Long.parseLong(fields.get(3)),
              call,
              List.of(fields.get(4).split(",")),
              Integer.parseInt(fields.get(5)),
              Boolean.parseBoolean(fields.get(6)),
              Long.parseLong(fields.get(7)),
              Long.parseLong(fields.get(8)),
              Long.parseLong(fields.get(9)),
              Long.parseLong(fields.get(10)),
              Long.parseLong(fields.get(11)),
              Boolean.parseBoolean(fields.get(12)),
              Boolean.parseBoolean(fields.get(13)),
              Long.parseLong(fields.get(14)));
      default -> throw new IllegalArgumentException("Unknown event: " + line);
    };
  }
}
