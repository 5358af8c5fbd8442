// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

/**
 * The scheduled times that a job has used up, in epoch milliseconds: all up to {@code before}, and
 * those from {@code from} to {@code to}. The gap opens when the times jump, so that a clock that
 * was far ahead once does not stop the job until the others have caught up.
 */
record Occurrences(long before, long from, long to) {

  private static final long SHORTEST_JUMP = 10 * 60_000;

  /** A late trigger in the gap has been missed, and is not made up. */
  boolean contain(JobTrigger trigger) {
    long time = trigger.scheduledAt().toEpochMilli();
    boolean isInGap = time > before && time + jump(trigger) < from;
    return time <= to && !(isInGap && trigger.delay().compareTo(trigger.period()) < 0);
  }

  /** Takes whether the last run was in the gap, which a further jump then leaves open. */
  Occurrences plus(JobTrigger trigger, boolean isGapInUse) {
    long time = trigger.scheduledAt().toEpochMilli();
    if (time < to) {
      return new Occurrences(time, from, to);
    }
    return time - jump(trigger) > to && !isGapInUse
        ? new Occurrences(to, time, time)
        : new Occurrences(before, from, time);
  }

  private static long jump(JobTrigger trigger) {
    return Math.max(SHORTEST_JUMP, 2 * trigger.period().toMillis());
  }
}
