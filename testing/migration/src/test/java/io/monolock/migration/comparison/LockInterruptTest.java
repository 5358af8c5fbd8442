// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks whose thread is interrupted. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockInterruptTest {

  @ParameterizedTest
  @EnumSource
  void interruptEndsLockInterruptibly(LockLibrary library) throws Exception {
    interruptWaiter(library, LockUser::lockInterruptibly)
        .assertBoth("sibling lockInterruptibly: InterruptedException", "other lock: ok");
  }

  @ParameterizedTest
  @EnumSource
  void interruptEndsTimedTryLock(LockLibrary library) throws Exception {
    interruptWaiter(library, user -> user.tryLock(LONG_LEASE))
        .assertBoth("sibling tryLock: InterruptedException", "other lock: ok");
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, CannotAcquireLockException", "REDISSON, RedisException"})
  void onlyMonolockLocksWithInterruptFlag(LockLibrary library, String error) throws Exception {
    compare(
            deployment ->
                beforeReply(deployment, library.user(deployment, "user").withInterruptFlag()::lock))
        .assertDifference(
            List.of("user lock: " + error + ", flag set"), List.of("user lock: ok, flag set"));
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, ok", "REDISSON, RedisException"})
  void interruptedHolderReleasesLock(LockLibrary library, String onOriginal) throws Exception {
    compare(
            deployment -> {
              var outcome =
                  beforeReply(deployment, library.holder(deployment).withInterruptFlag()::unlock);
              deployment.awaitFreeKey();
              return outcome;
            })
        .assertDifference(
            List.of("holder unlock: " + onOriginal + ", flag set"),
            List.of("holder unlock: ok, flag set"));
  }

  @Test
  void interruptDoesNotHideLossFromRegistryUnlock() throws Exception {
    compare(
            deployment -> {
              LockUser holder = REGISTRY.holder(deployment);
              deployment.deleteKey();
              return beforeReply(deployment, holder.withInterruptFlag()::unlock);
            })
        .assertBoth(REGISTRY.originalLoss() + ", flag set");
  }

  private static Comparison interruptWaiter(
      LockLibrary library, Function<LockUser, Worker.Call> acquisition) throws Exception {
    return compare(
        deployment -> {
          LockUser holder = library.holder(deployment);
          String waiter =
              interruptWhenQueued(deployment, acquisition.apply(holder.sibling())).result();
          holder.unlock().expect("ok");
          return List.of(waiter, library.user(deployment, "other").lock().result());
        });
  }

  private static Worker.Call interruptWhenQueued(Deployment deployment, Worker.Call call) {
    if (!deployment.usesMonolock()) {
      // Redisson throws a different exception while it still waits for a reply.
      call.awaitQueued();
    }
    return call.interrupt();
  }

  /**
   * Makes the call wait for Redis, because a client ignores the flag if the reply arrives first.
   */
  private static List<String> beforeReply(Deployment deployment, Supplier<Worker.Call> start)
      throws Exception {
    deployment.redis().pause();
    Worker.Call call = start.get().awaitBlocked();
    deployment.redis().resume();
    return List.of(call.result());
  }
}
