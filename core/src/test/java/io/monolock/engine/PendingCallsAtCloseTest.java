// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;

/** Calls that get no reply from the store terminate when the locker is closed. */
class PendingCallsAtCloseTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(5));

  private final VirtualLocker env = new VirtualLocker();

  private Lock acquireLock() {
    return env.get(env.locker.acquire("a", OPTIONS));
  }

  /** Waits much longer than the command timeout and the close timeout. */
  private void assertTerminatesAfterClose(StoreOperation operation, Publisher<?> call) {
    env.store.always(operation, ScriptedStore.neverReplies());
    SignalProbe<?> pending = env.run(call);
    SignalProbe<Void> closing = env.run(env.locker.close());
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(closing.end).as("end of close()").isNotNull();
    assertThat(pending.end).as("end of the call").isNotNull();
  }

  @Test
  void pendingInspectTerminates() {
    assertTerminatesAfterClose(StoreOperation.INSPECT, env.locker.inspect("a"));
  }

  @Test
  void pendingForceReleaseTerminates() {
    assertTerminatesAfterClose(StoreOperation.FORCE_RELEASE, env.locker.forceRelease("a"));
  }

  @Test
  void pendingTtlQueryTerminates() {
    assertTerminatesAfterClose(StoreOperation.REMAINING, acquireLock().ttl());
  }

  @Test
  void pendingExtendTerminates() {
    assertTerminatesAfterClose(StoreOperation.EXTEND, acquireLock().extend(Duration.ofSeconds(9)));
  }

  @Test
  void pendingAttachTerminates() {
    assertTerminatesAfterClose(
        StoreOperation.EXTEND, env.locker.attach(List.of("a"), "x".repeat(22), OPTIONS));
  }

  @Test
  void pendingReleaseOfLostLockTerminates() {
    Lock lost = acquireLock();
    env.advanceTime(OPTIONS.ttl().plusSeconds(1));
    assertTerminatesAfterClose(StoreOperation.RELEASE, lost.release());
  }
}
