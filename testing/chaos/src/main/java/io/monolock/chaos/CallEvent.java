// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.List;
import java.util.Locale;

/**
 * An event of a call that a worker recorded: one line of its JVM's output. Times are {@link
 * System#nanoTime()}, one clock for all processes of the machine.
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

  /** The line. */
  String line();

  /** A text about the event, with times in milliseconds since the origin. */
  String text(long origin);

  /**
   * A caller subscribed.
   *
   * @param call the id of the call
   * @param what the request
   */
  record CallBegan(long at, String call, String what) implements CallEvent {
    @Override
    public String line() {
      return String.join("\t", "began", "" + at, call, what);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s began %s".formatted(millis(origin, at), call, what);
    }
  }

  /**
   * A caller has to wait: its first attempt was refused, or others wait before it.
   *
   * @param call the id of the call
   */
  record CallWaits(long at, String call) implements CallEvent {
    @Override
    public String line() {
      return String.join("\t", "waits", "" + at, call);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s has to wait".formatted(millis(origin, at), call);
    }
  }

  /**
   * A caller got its outcome, or has cancelled. More than one outcome of a call is a violation.
   *
   * @param call the id of the call
   * @param outcome {@code value}, {@code empty}, {@code cancelled}, or the error
   */
  record CallEnded(long at, String call, String outcome) implements CallEvent {

    static final String VALUE = "value";
    static final String EMPTY = "empty";
    static final String CANCELLED = "cancelled";

    @Override
    public String line() {
      return String.join("\t", "ended", "" + at, call, outcome);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s ended with %s".formatted(millis(origin, at), call, outcome);
    }
  }

  /**
   * A command took longer than any does while nothing fails. On a busy machine that happens without
   * a fault, too.
   *
   * @param at when it was answered or given up
   * @param call of the client that sent it
   * @param sent when it was sent
   */
  record CommandWasSlow(long at, String call, long sent) implements CallEvent {
    @Override
    public String line() {
      return String.join("\t", "slow", "" + at, call, "" + sent);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s was slow, sent %s ms"
          .formatted(millis(origin, at), call, millis(origin, sent));
    }
  }

  /**
   * A parked attempt has ended.
   *
   * @param call of the client that parked it
   * @param outcome granted, refused or failed
   */
  record AttemptWasUnparked(long at, String call, String outcome) implements CallEvent {
    @Override
    public String line() {
      return String.join("\t", "unparked", "" + at, call, outcome);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s was %s".formatted(millis(origin, at), call, outcome);
    }
  }

  /**
   * A handle was held. A handle that was seen invalid never becomes valid again, so one that is
   * seen valid has been valid since it was received.
   *
   * @param at when it was received
   * @param sent when the command that granted it was sent, computed from its deadline, or before
   * @param call the id of the call that received it
   * @param keys the locked keys
   * @param permits how many may hold the keys at a time, as its caller sees it
   * @param inTurn whether it was asked for in the order of arrival
   * @param fence its fencing token, 0 if it has none
   * @param validUntil when it was last seen valid; {@link #NEVER} if it never was
   * @param invalidSince when it was first seen invalid; {@link #NEVER} if it never was
   * @param notified when its body was cancelled, was notified of the loss, or ended by itself
   * @param late how late the latest thread of its JVM ran from invalidSince to notified
   * @param listens whether its body has to be notified
   * @param revived whether it was seen valid after it was seen invalid
   */
  record HandleHeld(
      long at,
      long sent,
      String call,
      List<String> keys,
      int permits,
      boolean inTurn,
      long fence,
      long validUntil,
      long invalidSince,
      long notified,
      long late,
      boolean listens,
      boolean revived)
      implements CallEvent {

    static final long NEVER = Long.MIN_VALUE;

    @Override
    public String line() {
      return String.join(
          "\t",
          "held",
          "" + at,
          call,
          "" + sent,
          String.join(",", keys),
          "" + permits,
          "" + inTurn,
          "" + fence,
          "" + validUntil,
          "" + invalidSince,
          "" + notified,
          "" + late,
          "" + listens,
          "" + revived);
    }

    @Override
    public String text(long origin) {
      return "%s ms: %s holds %s%s with fencing token %d; valid until %s ms, invalid since %s ms,"
              .formatted(
                  millis(origin, at),
                  call,
                  keys,
                  permits == 1 ? "" : shares() ? " shared" : " of " + permits,
                  fence,
                  millis(origin, validUntil),
                  millis(origin, invalidSince))
          + " notified or ended %s ms, threads late by %s ms%s%s"
              .formatted(
                  millis(origin, notified),
                  millis(0, late),
                  listens ? "" : ", not to be notified",
                  revived ? ", VALID AGAIN" : "");
    }

    /** Whether any number may hold the keys beside it. */
    boolean shares() {
      return permits == Integer.MAX_VALUE;
    }

    /** Whether both may hold a key at one time. */
    boolean sharesWith(HandleHeld other) {
      return permits > 1 && other.permits > 1;
    }

    /** Whether one of both has to wait until the other one was served. */
    boolean standsBehind(HandleHeld other) {
      return !sharesWith(other) || !(shares() || other.shares());
    }

    boolean wasValid() {
      return validUntil != NEVER;
    }
  }

  private static String millis(long origin, long at) {
    return at == HandleHeld.NEVER ? "-" : String.format(Locale.ROOT, "%.3f", (at - origin) / 1e6);
  }

  /** Reads a line. */
  static CallEvent parse(String line) {
    List<String> words = List.of(line.split("\t", -1));
    long at = Long.parseLong(words.get(1));
    String call = words.get(2);
    return switch (words.get(0)) {
      case "began" -> new CallBegan(at, call, words.get(3));
      case "waits" -> new CallWaits(at, call);
      case "slow" -> new CommandWasSlow(at, call, Long.parseLong(words.get(3)));
      case "unparked" -> new AttemptWasUnparked(at, call, words.get(3));
      case "ended" -> new CallEnded(at, call, words.get(3));
      case "held" ->
          new HandleHeld(
              at,
              Long.parseLong(words.get(3)),
              call,
              List.of(words.get(4).split(",")),
              Integer.parseInt(words.get(5)),
              Boolean.parseBoolean(words.get(6)),
              Long.parseLong(words.get(7)),
              Long.parseLong(words.get(8)),
              Long.parseLong(words.get(9)),
              Long.parseLong(words.get(10)),
              Long.parseLong(words.get(11)),
              Boolean.parseBoolean(words.get(12)),
              Boolean.parseBoolean(words.get(13)));
      default -> throw new IllegalArgumentException("no event: " + line);
    };
  }
}
