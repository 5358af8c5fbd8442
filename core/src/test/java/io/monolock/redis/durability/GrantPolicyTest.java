// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.durability.Observation.Acknowledgements;
import io.monolock.redis.durability.Observation.ConnectFailed;
import io.monolock.redis.durability.Observation.Evictions;
import io.monolock.redis.durability.Observation.Failover;
import io.monolock.redis.durability.Observation.Verdict;
import io.monolock.redis.durability.Observation.WaitAccess;
import io.monolock.redis.durability.Reading.Source;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The rows are in grant-policy.csv. Their observations are:
 *
 * <ul>
 *   <li>{@code read}: a reading of the old, empty server {@code id=A at=a}. {@code replicas} lists
 *       their lags, and {@code used} is a percentage of the memory.
 *   <li>{@code wait 1/2}: one of two replicas has confirmed a grant, or a {@code refusal}.
 *   <li>{@code poll 5} and {@code retry 5}: the last reading or {@code WAIT}, once a second.
 *   <li>{@code +100}: that many milliseconds pass.
 * </ul>
 */
class GrantPolicyTest {

  private static final GrantRules AUTO = GrantRules.DEFAULT;
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** Passes the point at which a monotonic clock overflows. */
  private long now = Long.MAX_VALUE - 3 * SECOND;

  private GrantPolicy policy = new GrantPolicy(now);
  private Observation lastReading;
  private Observation lastWait;

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = "grant-policy.csv", delimiter = '|', numLinesToSkip = 1)
  void decisionMatchesTable(String name, String rules, String observations, String decision) {
    run(observations);

    assertThat(decision(rules(rules))).isEqualTo(decision);
  }

  @Test
  void applyingAnObservationChangesNoEarlierState() {
    run("read replicas=0");
    GrantPolicy before = policy;

    run("read replicas=0,0");

    assertThat(before.requiredReplicas(AUTO)).isOne();
  }

  @Test
  void missingReplicaIsReportedUntilItIsBackOrLongGone() {
    run("read replicas=0,0; read replicas=0; poll 5");
    assertThat(policy.warnings(AUTO, now)).singleElement().asString().contains("1 of 2 replicas");

    assertThat(policy.warnings(AUTO, now + 600 * SECOND)).isEmpty();
    run("read replicas=0,0");
    assertThat(policy.warnings(AUTO, now)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "read; +999 | false | false",
        "read; +1000 | true | false",
        "read replicas=0; +1500 | false | true",
        "read evicts; +2000 | true | true",
        "read replicas=0; access MISSING; +1000 | true | false",
        "read HIDDEN; +59000 | false | false",
        "read HIDDEN; +60000 | true | false",
        "read DENIED; +600000 | false | false",
        "read DENIED_WITH_REPLICAS; +1000 | true | false"
      })
  void primaryIsReadOnlyAsOftenAsNeeded(String observations, boolean isStale, boolean isPolled) {
    run(observations);

    assertThat(policy.isStale(AUTO, now)).isEqualTo(isStale);
    assertThat(policy.needsPolling(AUTO)).isEqualTo(isPolled);
  }

  @ParameterizedTest
  @CsvSource({"auto, 2000, 500", "auto, 700, 280", "auto, 1, 1", "1, 700, 500"})
  void automaticWaitStaysBelowHalfOfCommandTimeout(String rules, long command, long wait) {
    assertThat(rules(rules).within(Duration.ofMillis(command)).timeout()).hasMillis(wait);
  }

  private static GrantRules rules(String name) {
    return switch (name) {
      case "auto" -> AUTO;
      case "member" -> AUTO.asMember();
      case "evictions" -> new GrantRules(AUTO.replicas(), AUTO.timeout(), true, false);
      default -> new GrantRules(Integer.parseInt(name), AUTO.timeout(), false, false);
    };
  }

  private String decision(GrantRules rules) {
    StoreFailure refusal = policy.refusal(rules, now);
    if (refusal != null) {
      return refusal.reason().name();
    }
    int required = policy.requiredReplicas(rules);
    int awaited = policy.awaitedReplicas(rules, now);
    return (awaited == 0 ? "grant" : "need " + required)
        + (awaited == required ? "" : " await " + awaited)
        + (policy.checksEvictions(rules) ? ", check" : "");
  }

  private void run(String observations) {
    Stream.of(observations.split("; ")).forEach(step -> step(List.of(step.split(" "))));
  }

  private void step(List<String> words) {
    String argument = words.size() > 1 ? words.get(1) : "";
    switch (words.get(0)) {
      case "read" -> {
        lastReading = reading(words);
        observe(lastReading);
      }
      case "wait" -> {
        lastWait =
            new Acknowledgements(
                argument.charAt(2) - '0', argument.charAt(0) - '0', !words.contains("refusal"));
        observe(lastWait);
      }
      case "poll" -> repeat(lastReading, Integer.parseInt(argument));
      case "retry" -> repeat(lastWait, Integer.parseInt(argument));
      case "evicted" -> observe(Evictions.of("# Stats\r\nevicted_keys:" + argument + "\r\n"));
      case "verdict" -> observe(Verdict.valueOf(argument));
      case "failover" -> observe(new Failover(Boolean.parseBoolean(argument)));
      case "access" -> observe(WaitAccess.valueOf(argument));
      case "connect" -> observe(new ConnectFailed());
      default -> now += Duration.ofMillis(Long.parseLong(words.get(0))).toNanos();
    }
  }

  private void repeat(Observation observation, int seconds) {
    for (int i = 0; i < seconds; i++) {
      now += SECOND;
      observe(observation);
    }
  }

  private void observe(Observation observation) {
    policy = policy.apply(observation, now);
  }

  private static Reading reading(List<String> words) {
    Map<String, String> fields =
        new HashMap<>(Map.of("id", "A", "at", "a", "up", "1000", "used", "50", "evicted", "0"));
    words.stream()
        .map(word -> word.split("=", -1))
        .forEach(pair -> fields.put(pair[0], pair[pair.length - 1]));
    List<String> lags =
        fields.containsKey("replicas") ? List.of(fields.get("replicas").split(",")) : List.of();
    for (Source source : Source.values()) {
      if (words.contains(source.name())) {
        return Reading.refused(fields.get("at"), source);
      }
    }
    return words.contains("role")
        ? Reading.ofRole(
            fields.get("at"),
            List.of("master", 9L, lags.stream().map(lag -> List.of("h", "1", "9")).toList()))
        : Reading.ofInfo(fields.get("at"), info(fields, lags));
  }

  private static String info(Map<String, String> fields, List<String> lags) {
    return String.join(
        "\r\n",
        "# Server",
        "run_id:" + fields.get("id"),
        "uptime_in_seconds:" + fields.get("up"),
        "used_memory:" + fields.get("used"),
        "maxmemory:100",
        "maxmemory_policy:" + (fields.containsKey("evicts") ? "volatile-lru" : "noeviction"),
        "evicted_keys:" + fields.get("evicted"),
        "role:" + (fields.containsKey("demoted") ? "slave" : "master"),
        IntStream.range(0, lags.size())
            .mapToObj(
                i ->
                    "slave"
                        + i
                        + ":ip=::1,port=1,state=online,"
                        + (lags.get(i).equals("loading")
                            ? "offset=0,lag=0"
                            : "offset=9,lag=" + lags.get(i)))
            .collect(Collectors.joining("\r\n")),
        "master_repl_offset:" + fields.getOrDefault("written", "1000000"));
  }
}
