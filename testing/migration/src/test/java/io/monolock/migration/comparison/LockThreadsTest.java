// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REDISSON;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.util.List;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks that two threads of one process use. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockThreadsTest {

  @ParameterizedTest
  @EnumSource
  void secondThreadEntersAfterLastUnlock(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              LockUser sibling = holder.sibling();
              holder.lock().expect("ok");
              holder.unlock().expect("ok");
              String attempt = sibling.tryLock().result();
              Worker.Call waiter = sibling.lock().awaitBlocked();
              holder.unlock().expect("ok");
              return List.of(attempt, waiter.result(), holder.tryLock().result());
            })
        .assertBoth("sibling tryLock: false", "sibling lock: ok", "holder tryLock: false");
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, IllegalStateException", "REDISSON, IllegalMonitorStateException"})
  void secondThreadCannotUnlock(LockLibrary library, String error) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              return List.of(holder.sibling().unlock().result(), holder.unlock().result());
            })
        .assertBoth("sibling unlock: " + error, "holder unlock: ok");
  }

  @Test
  void ownershipCheckIsTrueOnlyOnHoldingThread() throws Exception {
    compare(
            deployment -> {
              LockUser holder = REDISSON.holder(deployment);
              return List.of(holder.isHeld().result(), holder.sibling().isHeld().result());
            })
        .assertBoth("holder isHeld: true", "sibling isHeld: false");
  }

  @Test
  void threadsObtainEqualRegistryLocks() throws Exception {
    compare(
            deployment -> {
              LockInstance instance = REGISTRY.start(deployment, LONG_LEASE);
              Lock lock = instance.obtain();
              return List.of(
                  deployment
                      .worker("sibling")
                      .call("equals", () -> lock.equals(instance.obtain()))
                      .result());
            })
        .assertBoth("sibling equals: true");
  }
}
