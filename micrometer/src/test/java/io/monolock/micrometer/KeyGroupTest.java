// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

/** Keys appear in no tag, unless a function maps them to groups. */
class KeyGroupTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private static MeteredLocker grouped(Function<Set<String>, @Nullable String> keyGroup) {
    return new MeteredLocker(new SimpleMeterRegistry(), b -> b.keyGroup(keyGroup));
  }

  private static String prefixBeforeColon(Set<String> keys) {
    return keys.iterator().next().replaceFirst(":.*", "");
  }

  private static List<String> groups(MeteredLocker metered) {
    return metered.registry.getMeters().stream()
        .map(meter -> meter.getId().getTag("key.group"))
        .distinct()
        .sorted()
        .toList();
  }

  @Test
  void keysAppearInNoTag() {
    MeteredLocker metered = new MeteredLocker();
    metered.run(metered.locker.withLock("order:42", TTL, Mono.empty()));
    metered.run(metered.locker.acquire("order:42", TTL));
    metered.time.advanceTimeBy(TTL);

    assertThat(metered.registry.getMeters())
        .extracting(Meter::getId)
        .noneMatch(id -> id.toString().contains("42"));
    assertThat(groups(metered)).containsExactly("all");
  }

  @Test
  void eachGroupHasItsOwnMeters() {
    MeteredLocker metered = grouped(KeyGroupTest::prefixBeforeColon);
    metered.run(metered.locker.acquire("order:42", TTL));
    metered.run(metered.locker.acquire("order:43", TTL));
    metered.run(metered.locker.acquire("user:1", TTL));

    assertThat(groups(metered)).containsExactly("order", "user");
    assertThat(metered.value("monolock.held", "key.group", "order")).isEqualTo(2);
    assertThat(metered.value("monolock.held", "key.group", "user")).isEqualTo(1);
    metered.time.advanceTimeBy(TTL);
    assertThat(metered.value("monolock.held")).isZero();
    assertThat(metered.value("monolock.lost", "key.group", "order")).isEqualTo(2);
  }

  static List<Function<Set<String>, @Nullable String>> brokenFunctions() {
    return List.of(
        keys -> null,
        keys -> " ",
        keys -> {
          throw new IllegalStateException("by test");
        },
        keys -> {
          throw new AssertionError("by test");
        });
  }

  @ParameterizedTest
  @MethodSource("brokenFunctions")
  void brokenFunctionYieldsUnknownGroupAndOneWarning(
      Function<Set<String>, @Nullable String> broken) {
    MeteredLocker metered = grouped(broken);

    try (CapturedLog log = new CapturedLog()) {
      metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
      metered.run(metered.locker.withLock("b", TTL, Mono.empty()));
      assertThat(log.lines("WARN")).singleElement().asString().contains("keyGroup");
    }

    assertThat(groups(metered)).containsExactly("unknown");
    assertThat(metered.value("monolock.acquisitions", "outcome", "granted")).isEqualTo(2);
    assertThat(metered.observer.size()).isZero();
  }

  @Test
  void groupsBeyondLimitAreMergedIntoOther() {
    MeteredLocker metered =
        new MeteredLocker(
            new SimpleMeterRegistry(),
            b -> b.keyGroup(KeyGroupTest::prefixBeforeColon).maxGroups(2));

    try (CapturedLog log = new CapturedLog()) {
      for (String key : List.of("a:1", "b:1", "c:1", "d:1", "a:2")) {
        metered.run(metered.locker.withLock(key, TTL, Mono.empty()));
      }
      assertThat(log.lines("WARN")).singleElement().asString().contains("more than 2 groups");
    }

    assertThat(groups(metered)).containsExactly("a", "b", "other");
    assertThat(metered.value("monolock.acquisitions", "key.group", "other")).isEqualTo(2);
    assertThat(metered.value("monolock.acquisitions", "key.group", "a")).isEqualTo(2);
  }

  @Test
  void maxGroupsOutOfRangeIsRejected() {
    MicrometerLockObserver.Builder builder =
        MicrometerLockObserver.builder(new SimpleMeterRegistry());
    for (int wrong : new int[] {0, 10_001}) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> builder.maxGroups(wrong))
          .withMessage("maxGroups must be between 1 and 10000, was " + wrong);
    }
  }
}
