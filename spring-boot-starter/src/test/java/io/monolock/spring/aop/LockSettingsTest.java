// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.mock.env.MockEnvironment;
import reactor.core.publisher.Mono;

/** An annotation overrides the options that it sets and inherits the rest from the locker. */
class LockSettingsTest {

  private final LockOptions defaults =
      LockOptions.of(Duration.ofSeconds(1))
          .waitAtMost(Duration.ofSeconds(2))
          .maxHold(Duration.ofSeconds(3))
          .holdAtLeast(Duration.ofSeconds(4))
          .metadata("default")
          .autoRefresh(false)
          .fenced(true)
          .finishOnCancel(true);

  @Locked(keys = "'a'")
  Mono<String> nothing() {
    return Mono.empty();
  }

  @Locked(
      keys = "'a'",
      ttl = "11s",
      waitAtMost = "PT12S",
      maxHold = "${max}",
      holdAtLeast = "14000ms",
      waitForStore = "19s",
      metadata = "node ${node}",
      autoRefresh = true,
      fenced = false,
      finishOnCancel = false)
  Mono<String> everything() {
    return Mono.empty();
  }

  private LockOptions optionsFor(String method) throws NoSuchMethodException {
    MockEnvironment environment =
        new MockEnvironment().withProperty("max", "13s").withProperty("node", "7");
    return LockSettings.parse(
            MergedAnnotations.from(getClass().getDeclaredMethod(method)).get(Locked.class),
            environment::resolveRequiredPlaceholders)
        .applyTo(defaults, 1);
  }

  @Test
  void unsetAttributesInheritLockerDefaults() throws Exception {
    assertThat(optionsFor("nothing")).isSameAs(defaults);
  }

  @Test
  void attributesOverrideLockerDefaults() throws Exception {
    assertThat(optionsFor("everything"))
        .usingRecursiveComparison()
        .isEqualTo(
            defaults
                .ttl(Duration.ofSeconds(11))
                .waitAtMost(Duration.ofSeconds(12))
                .maxHold(Duration.ofSeconds(13))
                .holdAtLeast(Duration.ofSeconds(14))
                .waitForStore(Duration.ofSeconds(19))
                .metadata("node 7")
                .autoRefresh(true)
                .fenced(false)
                .finishOnCancel(false));
  }

  @Locked(keys = "'a'", shared = true)
  Mono<String> read() {
    return Mono.empty();
  }

  @Locked(keys = "'a'", fenced = false, permits = 5, weight = 3, fair = true)
  Mono<String> render() {
    return Mono.empty();
  }

  @Test
  void sharedPermitsWeightAndFairAreApplied() throws Exception {
    assertThat(optionsFor("read")).usingRecursiveComparison().isEqualTo(defaults.shared(true));
    assertThat(optionsFor("render").permits()).isEqualTo(5);
    assertThat(optionsFor("render").weight()).isEqualTo(3);
    assertThat(optionsFor("render").fair()).isTrue();
  }

  @Locked(keys = "'a'", onBusy = Locked.OnBusy.SKIP)
  Mono<String> skipped() {
    return Mono.empty();
  }

  @Locked(keys = "'a'", onBusy = Locked.OnBusy.SKIP, waitAtMost = "12s")
  Mono<String> skippedLater() {
    return Mono.empty();
  }

  @Test
  void skipMakesSingleAttemptUnlessWaitAtMostIsSet() throws Exception {
    assertThat(optionsFor("skipped").waitAtMost()).isZero();
    assertThat(optionsFor("skippedLater").waitAtMost()).isEqualTo(Duration.ofSeconds(12));
  }

  /**
   * An annotation cannot express a retry spec, and one token for all calls would defeat mutual
   * exclusion.
   */
  @Test
  void everyLockOptionHasAttribute() {
    Set<String> options =
        Arrays.stream(LockOptions.class.getMethods())
            .filter(method -> method.getDeclaringClass() == LockOptions.class)
            .filter(method -> method.getParameterCount() == 0)
            .map(Method::getName)
            .collect(Collectors.toSet());
    options.removeAll(Set.of("toString", "retry", "token", "initialTtl", "finishLimit"));
    Set<String> attributes =
        Arrays.stream(Locked.class.getDeclaredMethods())
            .map(Method::getName)
            .collect(Collectors.toSet());
    attributes.removeAll(
        Set.of(
            "key",
            "keys",
            "locker",
            "onBusy",
            "fallback",
            "interruptOnLoss",
            "permitsString",
            "weightString"));
    assertThat(attributes).isEqualTo(options);
  }

  private LockOptions optionsFor(Map<String, Object> attributes) {
    MockEnvironment environment = new MockEnvironment().withProperty("limit", "5 ");
    return LockSettings.parse(
            MergedAnnotation.of(Locked.class, attributes), environment::resolveRequiredPlaceholders)
        .applyTo(defaults, 1);
  }

  @Test
  void permitsAndWeightCanComeFromProperties() {
    LockOptions options =
        optionsFor(Map.of("permitsString", "${limit}", "weightString", "${size:3}"));

    assertThat(options.permits()).isEqualTo(5);
    assertThat(options.weight()).isEqualTo(3);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      five | 1 | permitsString must be an integer such as 5, was "five"
      ${unset:} | 1 | permitsString must be an integer such as 5, was ""
      5 | 1.5 | weightString must be an integer such as 5, was "1.5"
      0 | 1 | was 0
      ${limit} | 6 | weight = 6 with permits = 5
      """)
  void invalidNumberIsReportedWithItsValue(String permits, String weight, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> optionsFor(Map.of("permitsString", permits, "weightString", weight)))
        .withMessageContaining(message);
  }

  @Test
  void permitsAndPermitsStringCannotBothBeSet() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> optionsFor(Map.of("permits", new int[] {2}, "permitsString", "3")))
        .withMessageContaining("either permits or permitsString");
  }
}
