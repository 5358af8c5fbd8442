// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class EngineLockTest {

  private final EngineLock lock = new EngineLock();
  private final List<String> events = new ArrayList<>();

  private Runnable event(String name) {
    return () -> events.add(lock.isHeldByCurrentThread() ? name + " (locked)" : name);
  }

  @Test
  void deferredActionsRunInOrderAfterOutermostTransition() {
    lock.run(
        () -> {
          lock.afterUnlock(event("first"));
          lock.run(() -> lock.afterUnlock(event("second")));
          event("transition").run();
        });

    assertThat(events).containsExactly("transition (locked)", "first", "second");
  }

  @Test
  void exceptionsDoNotDropDeferredActions() {
    Runnable failing =
        () -> {
          throw new IllegalStateException("by test");
        };
    Runnable transition =
        () -> {
          lock.afterUnlock(failing);
          lock.afterUnlock(event("action"));
          failing.run();
        };

    assertThatThrownBy(() -> lock.run(transition)).hasMessage("by test");
    assertThat(events).containsExactly("action");
  }

  @Test
  void deferringOutsideTransitionIsDetected() {
    assertThatThrownBy(() -> lock.afterUnlock(event("action"))).isInstanceOf(AssertionError.class);
  }
}
