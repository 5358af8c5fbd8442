// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REDISSON;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks while Redis is unavailable. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockOutageTest {

  @ParameterizedTest
  @EnumSource
  void lockWaitsForRestart(LockLibrary library) throws Exception {
    acquireDuring(Outage.RESTART, library, LockUser::lock)
        .assertBoth("user lock: ok", "other tryLock: false");
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, RESTART", "REGISTRY, STALL", "REDISSON, RESTART", "REDISSON, STALL"})
  void tryLockWaitsForRedis(LockLibrary library, Outage outage) throws Exception {
    acquireDuring(outage, library, LockUser::tryLock)
        .assertBoth("user tryLock: true", "other tryLock: false");
  }

  @ParameterizedTest
  @EnumSource
  void timedTryLockWaitsForRestartBeyondItsTimeout(LockLibrary library) throws Exception {
    acquireDuring(Outage.RESTART, library, user -> user.tryLock(Duration.ofSeconds(1)))
        .assertBoth("user tryLock: true", "other tryLock: false");
  }

  @ParameterizedTest
  @EnumSource
  void holderKeepsLockThroughOutageWithinLease(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment);
              Outage.RESTART.occur(deployment);
              return List.of(
                  library.user(deployment, "other").tryLock().result(), holder.unlock().result());
            })
        .assertBoth("other tryLock: false", "holder unlock: ok");
  }

  @ParameterizedTest
  @EnumSource
  void unlockThrowsAfterOutageLongerThanLease(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.holder(deployment, EXPIRING_LEASE);
              Outage.RESTART.occur(deployment);
              library.user(deployment, "other").tryLock().expect("true");
              return List.of(holder.unlock().result());
            })
        .assertDifference(List.of(library.originalLoss()), List.of(library.monolockLoss()));
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, RESTART", "REGISTRY, STALL", "REDISSON, RESTART", "REDISSON, STALL"})
  void unlockDuringOutageReleasesLock(LockLibrary library, Outage outage) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              LockUser holder = library.holder(deployment);
              return List.of(
                  outage.during(deployment, holder::unlock),
                  library.user(deployment, "other").lock().result());
            })
        .assertBoth("holder unlock: ok", "other lock: ok");
  }

  @ParameterizedTest
  @EnumSource
  void unlockDuringOutageReportsEarlierLoss(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              LockUser holder = library.holder(deployment);
              deployment.deleteKey();
              return List.of(Outage.RESTART.during(deployment, holder::unlock));
            })
        .assertDifference(List.of(library.originalLoss()), List.of(library.monolockLoss()));
  }

  @ParameterizedTest
  @EnumSource
  void reentryDuringOutageRenewsFixedLease(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              LockUser holder = library.user(deployment, "holder");
              Duration half = LONG_LEASE.dividedBy(2);
              holder.lockWithFixedLease(half).expect("ok");
              return List.of(
                  Outage.RESTART.during(deployment, () -> holder.lockWithFixedLease(LONG_LEASE)),
                  deployment.ttlExceeds(half));
            })
        .assertBoth("holder lock: ok", "TTL: longer");
  }

  @ParameterizedTest
  @EnumSource
  void reentryDuringOutageFailsIfAnotherProcessHoldsLock(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              LockUser holder = library.holder(deployment);
              deployment.deleteKey();
              library.user(deployment, "other").lock().expect("ok");
              return List.of(Outage.RESTART.during(deployment, holder::tryLock));
            })
        .assertBoth("holder tryLock: false");
  }

  @Test
  void ownershipCheckDuringOutageReportsEarlierLoss() throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              LockUser holder = REDISSON.holder(deployment);
              deployment.deleteKey();
              return List.of(Outage.RESTART.during(deployment, holder::isHeld));
            })
        .assertBoth("holder isHeld: false");
  }

  @Test
  void withoutWaitForStoreOnlyRedissonRetriesTryLock() throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              deployment.retryFor(deployment.usesMonolock() ? Duration.ZERO : Timing.TIMEOUT);
              LockUser user = REDISSON.user(deployment, "user");
              Outage.RESTART.begin(deployment.redis());
              Worker.Call call = user.tryLock().awaitBlocked();
              if (deployment.usesMonolock()) {
                call.result();
              }
              Outage.RESTART.end(deployment.redis());
              return List.of(call.result());
            })
        .assertDifference(
            List.of("user tryLock: true"), List.of("user tryLock: LockStoreException"));
  }

  @Test
  void onlyMonolockRegistryWaitsBeyondRedisTimeout() throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              deployment.shortenRedisTimeout();
              LockUser user = REGISTRY.user(deployment, "user");
              Outage.RESTART.begin(deployment.redis());
              Worker.Call call = user.tryLock();
              Timing.outlast(EXPIRING_LEASE);
              if (!deployment.usesMonolock()) {
                call.result();
              }
              Outage.RESTART.end(deployment.redis());
              return List.of(call.result());
            })
        .assertDifference(
            List.of("user tryLock: CannotAcquireLockException"), List.of("user tryLock: true"));
  }

  @Test
  void onlyMonolockChecksOwnershipFromLeaseInLongOutage() throws Exception {
    compare(
            deployment -> {
              deployment.shortenCommandTimeout();
              deployment.retryFor(EXPIRING_LEASE);
              LockUser holder = REDISSON.holder(deployment);
              Outage.RESTART.begin(deployment.redis());
              String held = holder.isHeld().result();
              Outage.RESTART.end(deployment.redis());
              return List.of(held.replaceAll("\\w+Exception", "throws"));
            })
        .assertDifference(List.of("holder isHeld: throws"), List.of("holder isHeld: true"));
  }

  private static Comparison acquireDuring(
      Outage outage, LockLibrary library, Function<LockUser, Worker.Call> acquisition)
      throws Exception {
    return compare(
        deployment -> {
          deployment.shortenCommandTimeout();
          LockUser user = library.user(deployment, "user");
          return List.of(
              outage.during(deployment, () -> acquisition.apply(user)),
              library.user(deployment, "other").tryLock().result());
        });
  }
}
