// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimeSliceTest {

  private static final long MS = 1_000_000;

  private final TimeSlice slice = new TimeSlice(Duration.ofMillis(100));

  private long lengthInMillis() {
    return IntStream.range(0, 1_000).filter(millis -> !slice.isUsedUp(0, millis * MS)).count();
  }

  private void loseKeysDuringYield(long roundTrip) {
    long end = slice.startYielding(0, 5 * MS);
    slice.onRefused(end, end + roundTrip);
  }

  @ParameterizedTest
  @CsvSource({"100, 5", "1000, 16", "3000, 48", "50000, 100"})
  void contendedSliceScalesWithRoundTripUpToTurn(long roundTripMicros, long millis) {
    loseKeysDuringYield(roundTripMicros * 1_000);

    assertThat(lengthInMillis()).isEqualTo(millis);
  }

  @Test
  void slowRoundTripIsReplacedByNextMeasurement() {
    loseKeysDuringYield(500 * MS);
    loseKeysDuringYield(MS);

    assertThat(lengthInMillis()).isEqualTo(16);
  }

  @Test
  void unusedYieldDoublesSlice() {
    loseKeysDuringYield(MS);

    slice.startYielding(0, 16 * MS);
    slice.onGranted();

    assertThat(lengthInMillis()).isEqualTo(32);
  }

  @Test
  void refusalOfAttemptSentBeforeYieldEndsIsNotContention() {
    long end = slice.startYielding(0, 100 * MS);

    slice.onRefused(end - MS, end);

    assertThat(lengthInMillis()).isEqualTo(100);
  }
}
