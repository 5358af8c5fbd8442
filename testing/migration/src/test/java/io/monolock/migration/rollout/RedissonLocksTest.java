// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.eventually;
import static io.monolock.migration.rollout.Instances.inBackground;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;

/** Runs each Redisson lock type beside Monolock on the same key. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class RedissonLocksTest {

  @AutoClose private final Instances instances;
  private final RedisServer server;
  private final RedissonClient redisson;
  private final BlockingLocker monolock;
  private final LockOptions defaults;

  RedissonLocksTest(RedisServer server) {
    this.instances = new Instances(server);
    this.server = server;
    this.redisson = instances.redisson();
    this.monolock = instances.monolock();
    this.defaults = monolock.reactive().defaults();
  }

  enum Type {
    PLAIN,
    FAIR,
    FENCED,
    SPIN,
    READ,
    WRITE,
    MULTI,
    GROUP,
    NON_REENTRANT
  }

  private RLock oldLock(Type type) {
    return switch (type) {
      case PLAIN -> redisson.getLock("order");
      case FAIR -> redisson.getFairLock("order");
      case FENCED -> redisson.getFencedLock("order");
      case SPIN -> redisson.getSpinLock("order");
      case READ -> redisson.getReadWriteLock("order").readLock();
      case WRITE -> redisson.getReadWriteLock("order").writeLock();
      case MULTI -> redisson.getMultiLock(redisson.getLock("stock"), redisson.getLock("order"));
      case GROUP -> redisson.getMultiLock("order", List.of("a", "b"));
      case NON_REENTRANT -> redisson.getNonReentrantLock("order");
    };
  }

  private LockOptions counterpart(Type type) {
    return defaults.fair(type == Type.FAIR).fenced(type == Type.FENCED).shared(type == Type.READ);
  }

  @ParameterizedTest
  @EnumSource
  void monolockFindsARedissonLockBusyAndLeavesItIntact(Type type) {
    RLock old = oldLock(type);
    assertThat(old.tryLock()).isTrue();

    assertThat(
            List.of(
                defaults,
                defaults.fair(true),
                defaults.fenced(true),
                defaults.shared(true),
                defaults.permits(2)))
        .allSatisfy(mode -> assertThat(monolock.tryAcquire("order", mode)).isEmpty());
    assertThat(monolock.tryAcquire(List.of("other", "order"), defaults)).isEmpty();
    assertThat(monolock.reactive().inspect("order").blockOptional()).isPresent();
    assertThatThrownBy(monolock.reactive().forceRelease("order")::block)
        .isInstanceOf(LockStoreException.class);

    assertThat(old.isHeldByCurrentThread()).isTrue();
    old.unlock();
    assertThat(monolock.tryAcquire("order", counterpart(type))).isPresent();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void withLockRefusesNestedCallLikeNonReentrantLock(boolean fair) {
    RLock old =
        fair ? redisson.getNonReentrantFairLock("old") : redisson.getNonReentrantLock("old");
    LockOptions options = defaults.fair(fair).waitAtMost(Duration.ofSeconds(1));

    old.lock();
    try {
      assertThatThrownBy(old::lock).isInstanceOf(IllegalMonitorStateException.class);
    } finally {
      old.unlock();
    }

    Throwable nested =
        monolock.withLock(
            "new",
            defaults.fair(fair),
            outer -> catchThrowable(() -> monolock.withLock("new", options, inner -> "entered")));
    assertThat(nested).isInstanceOf(LockNotAcquiredException.class);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "FAIR", "READ"})
  void monolockWaiterAcquiresAfterRedissonUnlocks(Type type) throws Exception {
    RLock old = oldLock(type);
    assertThat(old.tryLock()).isTrue();
    Future<BlockingLock> waiter =
        instances.startWaiter("pttl", () -> monolock.acquire("order", counterpart(type)));
    assertThat(waiter).isNotDone();

    old.unlock();

    assertThat(waiter.get().isValid()).isTrue();
  }

  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"MULTI", "NON_REENTRANT"})
  void redissonThrowsOnAMonolockLockAndLeavesItIntact(Type type) {
    RLock old = oldLock(type);
    BlockingLock held = monolock.acquire("order", counterpart(type));

    assertThat(List.<Runnable>of(old::lock, old::tryLock, old::isHeldByCurrentThread, old::unlock))
        .allSatisfy(
            call ->
                assertThatThrownBy(call::run)
                    .isInstanceOf(RedisException.class)
                    .hasMessageContaining("WRONGTYPE"));

    assertThat(held.reactive().release().block()).isTrue();
    assertThat(old.tryLock()).isTrue();
  }

  @Test
  void nonReentrantLockMistakesAMonolockLockForItsOwn() {
    monolock.acquire("order");

    assertThatThrownBy(oldLock(Type.NON_REENTRANT)::tryLock)
        .isInstanceOf(IllegalMonitorStateException.class);
  }

  @Test
  void multiLockRetriesInsteadOfThrowing() throws Exception {
    RLock old = oldLock(Type.MULTI);
    BlockingLock held = monolock.acquire("order");
    assertThat(old.tryLock()).isFalse();
    server.command("CONFIG", "RESETSTAT");

    Future<Boolean> waiter = inBackground(() -> old.tryLock(2, TimeUnit.MINUTES));
    eventually()
        .untilAsserted(
            () ->
                assertThat(server.commandAsString("INFO", "errorstats"))
                    .containsPattern("WRONGTYPE:count=\\d{3}"));
    held.close();

    assertThat(waiter.get()).isTrue();
  }

  @Test
  void groupLockDoesNotExcludeLocksOnItsValues() {
    assertThat(oldLock(Type.GROUP).tryLock()).isTrue();

    assertThat(monolock.tryAcquire(List.of("a", "b"), defaults)).isPresent();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "FAIR", "FENCED", "SPIN"})
  void forceUnlockDeletesAMonolockLock(Type type) {
    BlockingLock held = monolock.acquire("order", counterpart(type));

    assertThat(oldLock(type).forceUnlock()).isTrue();

    assertThat(held.reactive().release().block()).isFalse();
  }

  @Test
  void watchdogLetsOtherLocksExpireOnceMonolockHoldsALostKey() {
    monolock.acquire("successor");
    RedissonClient old = instances.redisson(Duration.ofSeconds(1));
    List<RLock> others = IntStream.range(1, 10).mapToObj(id -> old.getLock("order:" + id)).toList();
    assertThat(others).allMatch(RLock::tryLock);
    assertThat(old.getLock("order:0").tryLock()).isTrue();

    // Replaces the holder atomically, because the watchdog forgets a key that it finds free.
    server.command("RENAME", "successor", "order:0");

    eventually().until(() -> !others.stream().allMatch(RLock::isLocked));
  }

  @Test
  void laterRedissonHolderGetsALowerFencingToken() {
    long earlier =
        monolock.withLock(
            "order", defaults.fenced(true), lock -> lock.fencingToken().orElseThrow());
    instances.awaitFree("order");

    assertThat(redisson.getFencedLock("order").lockAndGetToken()).isLessThan(earlier);
  }
}
