// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Comparison.compare;
import static io.monolock.migration.comparison.LockLibrary.REDISSON;
import static io.monolock.migration.comparison.LockLibrary.REGISTRY;
import static io.monolock.migration.comparison.Timing.EXPIRING_LEASE;
import static io.monolock.migration.comparison.Timing.LONG_LEASE;
import static io.monolock.migration.comparison.Timing.REFRESHED_LEASE;
import static org.junit.jupiter.api.parallel.ExecutionMode.CONCURRENT;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Compares thread-owned locks that are held for longer than their lease. */
@Tag("thorough")
@Tag("full")
@Execution(CONCURRENT)
class LockLeaseTest {

  @Test
  void redissonLockIsRefreshed() throws Exception {
    outlastDefaultLease(REDISSON).assertBoth("other tryLock: false", "holder unlock: ok");
  }

  @Test
  void onlyMonolockRefreshesRegistryLock() throws Exception {
    outlastDefaultLease(REGISTRY)
        .assertDifference(
            List.of("other tryLock: true", REGISTRY.originalLoss()),
            List.of("other tryLock: false", "holder unlock: ok"));
  }

  @ParameterizedTest
  @EnumSource
  void unlockThrowsAfterFixedLeaseExpired(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = expiredHolder(deployment, library);
              library.user(deployment, "other").tryLock().expect("true");
              return List.of(holder.unlock().result());
            })
        .assertDifference(List.of(library.originalLoss()), List.of(library.monolockLoss()));
  }

  @ParameterizedTest
  @EnumSource
  void threadThatNeverUnlockedLocksAgainAfterFixedLease(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = expiredHolder(deployment, library);
              return List.of(
                  holder.lockWithFixedLease(LONG_LEASE).result(),
                  library.user(deployment, "other").tryLock().result(),
                  holder.unlock().result());
            })
        .assertBoth("holder lock: ok", "other tryLock: false", "holder unlock: ok");
  }

  @ParameterizedTest
  @EnumSource
  void threadThatNeverUnlockedSucceedsWithTryLockAfterFixedLease(LockLibrary library)
      throws Exception {
    compare(
            deployment ->
                List.of(
                    expiredHolder(deployment, library).tryLock().result(),
                    library.user(deployment, "other").tryLock().result()))
        .assertBoth("holder tryLock: true", "other tryLock: false");
  }

  @ParameterizedTest
  @CsvSource({"REGISTRY, false", "REDISSON, true"})
  void expiredLeaseAdmitsLocalThreadExceptInRegistry(LockLibrary library, boolean admitted)
      throws Exception {
    compare(
            deployment ->
                List.of(
                    expiredHolder(deployment, library)
                        .sibling()
                        .tryLock(Duration.ofSeconds(admitted ? 30 : 1))
                        .result()))
        .assertBoth("sibling tryLock: " + admitted);
  }

  @ParameterizedTest
  @EnumSource
  void reentryRenewsFixedLease(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.user(deployment, "holder");
              Duration half = LONG_LEASE.dividedBy(2);
              holder.lockWithFixedLease(half).expect("ok");
              return List.of(
                  holder.lockWithFixedLease(LONG_LEASE).result(), deployment.ttlExceeds(half));
            })
        .assertBoth("holder lock: ok", "TTL: longer");
  }

  @ParameterizedTest
  @EnumSource
  void onlyOriginalShortensLeaseOnReentry(LockLibrary library) throws Exception {
    compare(
            deployment -> {
              LockUser holder = library.user(deployment, "holder");
              Duration half = LONG_LEASE.dividedBy(2);
              holder.lockWithFixedLease(LONG_LEASE).expect("ok");
              holder.lockWithFixedLease(half).expect("ok");
              return List.of(deployment.ttlExceeds(half));
            })
        .assertDifference(List.of("TTL: not longer"), List.of("TTL: longer"));
  }

  private static Comparison outlastDefaultLease(LockLibrary library) throws Exception {
    return compare(
        deployment -> {
          LockUser other = library.user(deployment, "other");
          LockUser holder = library.holder(deployment, REFRESHED_LEASE);
          Timing.outlast(REFRESHED_LEASE);
          return List.of(other.tryLock().result(), holder.unlock().result());
        });
  }

  private static LockUser expiredHolder(Deployment deployment, LockLibrary library)
      throws Exception {
    LockUser holder = library.user(deployment, "holder");
    holder.lockWithFixedLease(EXPIRING_LEASE).expect("ok");
    deployment.awaitFreeKey();
    return holder;
  }
}
