// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REDISSON;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks when an instance shuts down. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockShutdownTest {

  @ParameterizedTest
  @EnumSource
  void holderKeepsLockAfterShutdown(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              library.holder(deployment).shutDownInstance();
              return List.of(library.user(deployment, "other").tryLock().result());
            })
        .assertBoth("other tryLock: false");
  }

  @ParameterizedTest
  @EnumSource
  void lockExpiresAfterShutdown(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              library.holder(deployment, EXPIRING_LEASE).shutDownInstance();
              return List.of(library.user(deployment, "other").lock().result());
            })
        .assertBoth("other lock: ok");
  }

  @Test
  void registryCallsFailAfterShutdown() throws Exception {
    callAfterShutdown(REGISTRY)
        .assertDifference(
            List.of(
                "holder unlock: RejectedExecutionException",
                "holder lock: CannotAcquireLockException"),
            List.of(
                "holder unlock: ConcurrentModificationException",
                "holder lock: CannotAcquireLockException"));
  }

  @Test
  void redissonCallsFailAfterShutdown() throws Exception {
    callAfterShutdown(REDISSON)
        .assertDifference(
            List.of(
                "holder unlock: RedissonShutdownException",
                "holder lock: RedissonShutdownException"),
            List.of("holder unlock: LockerClosedException", "holder lock: LockerClosedException"));
  }

  @Test
  void shutdownFailsRegistryWaiter() throws Exception {
    compare(
            deployment -> {
              REGISTRY.holder(deployment);
              LockUser other = REGISTRY.user(deployment, "other");
              Worker.Call waiter = other.lock().awaitBlocked();
              other.shutDownInstance();
              return List.of(waiter.result());
            })
        .assertBoth("other lock: CannotAcquireLockException");
  }

  private static Comparison callAfterShutdown(LockLibrary library) throws Exception {
    return compare(
        deployment -> {
          LockUser holder = library.holder(deployment);
          holder.shutDownInstance();
          return List.of(holder.unlock().result(), holder.lock().result());
        });
  }
}
