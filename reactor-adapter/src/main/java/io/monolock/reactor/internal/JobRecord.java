// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * The stored record of a job's latest run or of its pause, as the fields that redis-layout.md
 * describes. Times are in milliseconds.
 *
 * @param age the time since the record was written, by the store's clock
 */
public record JobRecord(Map<String, String> fields, Duration age) {

  /** Stands for a job without a record. */
  static final JobRecord NONE = new JobRecord(Map.of(), JobTrigger.LONGEST);

  static JobRecord parse(String text, Duration remaining) {
    Map<String, String> fields = new HashMap<>();
    try {
      for (String field : text.split(" ", -1)) {
        String[] parts = field.split("=", 2);
        fields.put(parts[0], parts.length == 2 ? URLDecoder.decode(parts[1], UTF_8) : "");
      }
      Duration ttl = Duration.ofMillis(Long.parseLong(fields.get("ttl")));
      return new JobRecord(Map.copyOf(fields), ttl.minus(remaining));
    } catch (IllegalArgumentException notARecord) {
      return NONE;
    }
  }

  /** The version comes first and has a fixed width, so that a quorum can compare the texts. */
  String formatAfter(JobRecord stored, long now) {
    long version = Math.max(stored.number("version").orElse(0L) + 1, now);
    return fields.entrySet().stream()
        .map(field -> field.getKey() + "=" + URLEncoder.encode(field.getValue(), UTF_8))
        .sorted()
        .collect(
            Collectors.joining(" ", String.format(Locale.ROOT, "version=%019d ", version), ""));
  }

  /** Returns a field, or nothing if it is absent or empty. */
  public Optional<String> text(String name) {
    return Optional.ofNullable(fields.get(name)).filter(value -> !value.isEmpty());
  }

  /** Returns a numeric field, or nothing if it is absent or empty. */
  public Optional<Long> number(String name) {
    return text(name).map(Long::valueOf);
  }

  /** Returns the ID of the run, or an empty string if there is none. */
  public String run() {
    return text("run").orElse("");
  }

  JobRecord with(String name, Object value) {
    Map<String, String> changed = new HashMap<>(fields);
    changed.put(name, value.toString());
    return new JobRecord(Map.copyOf(changed), Duration.ZERO);
  }

  /**
   * Returns whether a trigger needs no run after this one.
   *
   * @param runner identifies the scheduler, which keeps the intervals between its own runs
   */
  boolean covers(JobTrigger trigger, String runner) {
    if (trigger.kind() == JobTrigger.Kind.OCCURRENCE) {
      return occurrences().contain(trigger);
    }
    long ran = trigger.kind() == JobTrigger.Kind.FIXED_RATE ? number("took").orElse(0L) : 0;
    return !runner.equals(fields.get("runner"))
        && age.plusMillis(ran).compareTo(trigger.period()) < 0;
  }

  /** Returns the record of the next run, which keeps what outlasts a run. */
  JobRecord next(JobTrigger trigger) {
    Occurrences used =
        trigger.kind() == JobTrigger.Kind.OCCURRENCE
            ? occurrences()
                .plus(
                    trigger,
                    number("scheduled").isPresent() && number("scheduled").equals(number("before")))
            : occurrences();
    return NONE.with("success", text("success").orElse(""))
        .with("scheduled", trigger.scheduledAt().toEpochMilli())
        .with("before", used.before())
        .with("from", used.from())
        .with("to", used.to());
  }

  private Occurrences occurrences() {
    ToLongFunction<String> time = name -> number(name).orElse(Long.MIN_VALUE);
    return new Occurrences(
        time.applyAsLong("before"), time.applyAsLong("from"), time.applyAsLong("to"));
  }
}
