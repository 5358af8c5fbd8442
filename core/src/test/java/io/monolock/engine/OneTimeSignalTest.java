// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;

class OneTimeSignalTest {

  private final OneTimeSignal signal = new OneTimeSignal();
  private final List<String> completed = new ArrayList<>();

  private Disposable subscribe(String name) {
    return signal.asMono().subscribe(null, null, () -> completed.add(name));
  }

  @Test
  void eachRemainingSubscriberCompletesOnceAndInOrder() {
    subscribe("first");
    subscribe("cancelled").dispose();
    subscribe("second");
    assertThat(completed).isEmpty();

    signal.emit();
    signal.emit();
    subscribe("late");

    assertThat(completed).containsExactly("first", "second", "late");
  }
}
