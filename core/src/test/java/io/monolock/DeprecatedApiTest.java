// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.test.CapturedLog;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

@SuppressWarnings("deprecation")
class DeprecatedApiTest {

  private final List<String> calls = new ArrayList<>();

  /** Runs the interface's default methods and records the calls they delegate to. */
  private final ReactiveLocker.Builder builder =
      (ReactiveLocker.Builder)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {ReactiveLocker.Builder.class},
              (proxy, method, arguments) -> {
                if (method.isDefault()) {
                  return InvocationHandler.invokeDefault(proxy, method, arguments);
                }
                calls.add(method.getName() + " " + arguments[0]);
                return proxy;
              });

  @Test
  void handOverTimeAndZeroHandOversSetTurn() {
    builder.handOvers(8).handOverTime(Duration.ofSeconds(2)).stepBack(Duration.ZERO).handOvers(0);

    assertThat(calls).containsExactly("turn PT2S", "turn PT0S");
  }

  @Test
  void eachSettingWarnsAndNamesItsReplacement() {
    try (CapturedLog log = new CapturedLog()) {
      builder.handOvers(8).handOverTime(Duration.ZERO).stepBack(Duration.ZERO);

      assertThat(log.lines("WARN"))
          .filteredOn(line -> line.endsWith("Use turn instead."))
          .satisfiesExactly(
              line -> assertThat(line).contains("handOvers(8)", "no effect"),
              line -> assertThat(line).contains("handOverTime(PT0S)", "sets turn"),
              line -> assertThat(line).contains("stepBack(PT0S)", "no effect"));
    }
  }

  @Test
  void invalidValuesAreRejectedUnderDeprecatedName() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> builder.handOvers(-1))
        .withMessage("handOvers must be between 0 and 4096, was -1");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> builder.handOverTime(null))
        .withMessageContainingAll("handOverTime", "null");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> builder.stepBack(Duration.ofSeconds(2)))
        .withMessageContainingAll("stepBack", "PT2S");
  }

  @Test
  void activityWithoutModeIsExclusive() {
    LockActivity activity =
        new LockActivity(1, Set.of("a"), LockActivity.State.HELD, Duration.ZERO, Duration.ZERO);

    assertThat(activity.mode()).isEqualTo(LockMode.EXCLUSIVE);
  }
}
