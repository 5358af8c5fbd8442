// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REDISSON;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import io.monolock.test.RedisServer;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks when the holder's key is lost. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockLossTest {

  @ParameterizedTest
  @EnumSource
  void unlockThrowsAndLeavesLockOfNextHolder(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              LockUser other = takeOver(deployment, library);
              return List.of(holder.unlock().result(), other.unlock().result());
            })
        .assertDifference(
            List.of(library.originalLoss(), "other unlock: ok"),
            List.of(library.monolockLoss(), "other unlock: ok"));
  }

  @ParameterizedTest
  @EnumSource
  void lostLockIsNotHandedToLocalWaiter(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              Worker.Call waiter = holder.sibling().tryLock(EXPIRING_LEASE).awaitBlocked();
              replaceOwner(deployment);
              return List.of(holder.unlock().result(), waiter.result());
            })
        .assertDifference(
            List.of(library.originalLoss(), "sibling tryLock: false"),
            List.of(library.monolockLoss(), "sibling tryLock: false"));
  }

  @Test
  void registryKeepsLocalWaiterOutUntilHolderOfLostKeyUnlocks() throws Exception {
    compare(
            deployment -> {
              LockUser holder = REGISTRY.holder(deployment, EXPIRING_LEASE);
              Worker.Call waiter = holder.sibling().lock().awaitBlocked();
              deployment.redis().command("FLUSHALL");
              Timing.outlast(EXPIRING_LEASE);
              return List.of(waiter.status(), holder.unlock().result(), waiter.result());
            })
        .assertBoth("sibling waits", REGISTRY.originalLoss(), "sibling lock: ok");
  }

  @Test
  void onlyMonolockAdmitsLocalThreadAfterHolderHasFoundItsLoss() throws Exception {
    compare(
            deployment -> {
              LockUser holder = REGISTRY.holder(deployment);
              LockUser other = takeOver(deployment, REGISTRY);
              holder.tryLock().expect("false");
              other.unlock().expect("ok");
              return List.of(holder.sibling().tryLock().result());
            })
        .assertDifference(List.of("sibling tryLock: false"), List.of("sibling tryLock: true"));
  }

  @ParameterizedTest
  @EnumSource
  void tryLockDoesNotReenterLockOfNextHolder(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              takeOver(deployment, library);
              return List.of(holder.tryLock().result(), holder.unlock().result());
            })
        .assertDifference(
            List.of("holder tryLock: false", library.originalLoss()),
            List.of("holder tryLock: false", library.monolockLoss()));
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, CannotAcquireLockException", "REDISSON, LockLostException"})
  void onlyMonolockReportsLossOnReentrantLock(LockLibrary library, String error) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              deployment.deleteKey();
              return List.of(holder.lock().result());
            })
        .assertDifference(List.of("holder lock: ok"), List.of("holder lock: " + error));
  }

  @ParameterizedTest
  @EnumSource
  void onlyMonolockReportsLossOnReentrantTryLock(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              deployment.deleteKey();
              return List.of(holder.tryLock().result());
            })
        .assertDifference(List.of("holder tryLock: true"), List.of("holder tryLock: false"));
  }

  @Test
  void threadThatSkipsUnlockAfterOwnershipCheckCanLockAgain() throws Exception {
    compare(
            deployment -> {
              LockUser holder = REDISSON.holder(deployment);
              deployment.deleteKey();
              return List.of(
                  holder.isHeld().result(),
                  holder.lock().result(),
                  holder.unlock().result(),
                  REDISSON.user(deployment, "other").lock().result());
            })
        .assertBoth(
            "holder isHeld: false", "holder lock: ok", "holder unlock: ok", "other lock: ok");
  }

  private static LockUser takeOver(Deployment deployment, LockLibrary library) throws Exception {
    deployment.deleteKey();
    LockUser other = library.user(deployment, "other");
    other.lock().expect("ok");
    return other;
  }

  /** Gives the key to another process atomically, so that no waiter can find it free. */
  private static void replaceOwner(Deployment deployment) {
    RedisServer redis = deployment.redis();
    if ("hash".equals(redis.command("TYPE", Deployment.KEY))) {
      redis.command("HSET", "replacement", "other", "1");
    } else {
      redis.command("SET", "replacement", "other");
    }
    redis.command("PEXPIRE", "replacement", Long.toString(LONG_LEASE.toMillis()));
    redis.command("RENAME", "replacement", Deployment.KEY);
  }
}
