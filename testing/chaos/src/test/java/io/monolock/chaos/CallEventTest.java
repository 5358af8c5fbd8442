// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class CallEventTest {

  static List<CallEvent> events() {
    return List.of(
        new CallEvent.CallBegan(-1, "1-2-3", "SCOPE [a, b]"),
        new CallEvent.CallWaits(1, "1-2-3"),
        new CallEvent.CommandWasSlow(2, "1-command", 1),
        new CallEvent.CallEnded(2, "1-2-3", "io.monolock.LockLostException TAKEN"),
        new CallEvent.HandleHeld(
            3,
            2,
            "1-2-3",
            List.of("a", "b"),
            3,
            true,
            4,
            5,
            CallEvent.HandleHeld.NEVER,
            6,
            7,
            true,
            false,
            8));
  }

  @ParameterizedTest
  @MethodSource("events")
  void eventRoundTripsThroughJournalLine(CallEvent event) {
    assertThat(CallEvent.parse(event.toLine())).isEqualTo(event);
  }
}
