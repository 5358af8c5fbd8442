// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Instances.inBackground;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.redisson.api.RLock;

/** Checks where the calls in the mapping tables differ from the calls that they replace. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class OwnApiMappingTest {

  @AutoClose private final Instances instances;
  private final RLock old;
  private final BlockingLocker monolock;
  private final LockOptions defaults;

  OwnApiMappingTest(RedisServer server) {
    this.instances = new Instances(server);
    this.old = instances.redisson().getLock("old");
    this.monolock = instances.monolock();
    this.defaults = monolock.reactive().defaults();
  }

  @Test
  void nestedCallNeedsAReentrantLocker() {
    assertThat(List.of(old.tryLock(), old.tryLock())).containsOnly(true);

    assertThat(reenters(monolock, "plain")).isFalse();
    assertThat(reenters(BlockingLocker.of(ReentrantLocker.wrap(monolock.reactive())), "wrapped"))
        .isTrue();
  }

  private static boolean reenters(BlockingLocker locker, String key) {
    return locker.withLock(key, outer -> locker.tryWithLock(key, inner -> "ran").isPresent());
  }

  @Test
  void threadDoesNotReenterALockThatItTookThroughAnotherApi() {
    BlockingLocker reentrant = BlockingLocker.of(ReentrantLocker.wrap(monolock.reactive()));
    assertThat(old.tryLock()).isTrue();
    assertThat(reentrant.asLock("new").tryLock()).isTrue();

    assertThat(reentrant.asLock("old").tryLock()).isFalse();
    assertThat(reentrant.tryWithLock("new", lock -> "ran")).isEmpty();
  }

  @Test
  void withLockThrowsWhereTimedTryLockReturnsFalse() throws Exception {
    assertThat(inBackground(old::tryLock).get()).isTrue();

    assertThat(old.tryLock(10, TimeUnit.MILLISECONDS)).isFalse();
    assertThat(monolock.asLock("old").tryLock(10, TimeUnit.MILLISECONDS)).isFalse();
    assertThatThrownBy(
            () -> monolock.withLock("old", defaults.waitAtMost(Duration.ZERO), lock -> "ran"))
        .isInstanceOf(LockNotAcquiredException.class);
  }

  @Test
  void leaseOutlastsTheBodyOnlyWithHoldAtLeast() {
    LockOptions lease = defaults.ttl(Instances.LEASE).autoRefresh(false);

    monolock.withLock("kept", lease.holdAtLeast(Instances.LEASE), lock -> "ran");
    monolock.withLock("released", lease, lock -> "ran");

    instances.awaitFree("released");
    assertThat(instances.ttl("kept")).isGreaterThan(Instances.LEASE.dividedBy(2));
  }
}
