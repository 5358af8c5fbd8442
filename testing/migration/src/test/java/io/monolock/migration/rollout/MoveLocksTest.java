// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static io.monolock.migration.rollout.Jobs.runs;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Follows both procedures for moving locks. */
@Tag("thorough")
@ExtendWith(RedisExtension.class)
class MoveLocksTest {

  @AutoClose private final Instances instances;
  private final RedisServer server;
  private final BlockingLocker monolock;
  private final LockOptions defaults;

  MoveLocksTest(RedisServer server) {
    this.instances = new Instances(server);
    this.server = server;
    this.monolock = instances.monolock();
    this.defaults = monolock.reactive().defaults();
  }

  /** Returns a version of a service that skips its work if the key is busy. */
  private static Consumer<Runnable> version(
      BlockingLocker locker, String key, LockOptions options) {
    return work ->
        locker.tryWithLock(
            key,
            options,
            lock -> {
              work.run();
              return "ran";
            });
  }

  private static Consumer<Runnable> nested(Consumer<Runnable> old, Consumer<Runnable> next) {
    return work -> old.accept(() -> next.accept(work));
  }

  private boolean overlap(Consumer<Runnable> first, Consumer<Runnable> second) {
    instances.awaitFree("order");
    instances.awaitFree("lock:order");
    AtomicBoolean overlapped = new AtomicBoolean();
    assertThat(runs(first, () -> overlapped.set(runs(second)))).isTrue();
    return overlapped.get();
  }

  @Test
  void twoDeploysExcludeOnlyConsecutiveVersions() {
    Consumer<Runnable> old = version(instances.monolock(), "order", defaults);
    Consumer<Runnable> both =
        nested(version(monolock, "order", defaults), version(monolock, "lock:order", defaults));
    Consumer<Runnable> next =
        version(instances.monolock(store -> store.keyPrefix("lock:")), "order", defaults);

    assertThat(overlap(old, both)).isFalse();
    assertThat(overlap(both, old)).isFalse();
    assertThat(overlap(both, next)).isFalse();
    assertThat(overlap(next, both)).isFalse();
    assertThat(overlap(next, old)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"PT0S, true", "PT1H, false"})
  void secondDeployRepeatsAJobUnlessTheInnerLockHasHoldAtLeast(Duration inner, boolean repeated) {
    LockOptions hourly = defaults.holdAtLeast(Instances.LEASE);
    assertThat(
            runs(
                nested(
                    version(monolock, "old", hourly),
                    version(monolock, "new", defaults.holdAtLeast(inner)))))
        .isTrue();
    if (repeated) {
      instances.awaitFree("new");
    }

    assertThat(runs(version(instances.monolock(), "new", hourly))).isEqualTo(repeated);
  }

  @Test
  void stopThenStartRepeatsAJobWithinHoldAtLeast() {
    LockOptions hourly = defaults.holdAtLeast(Instances.LEASE);
    assertThat(runs(version(monolock, "report", hourly))).isTrue();
    monolock.reactive().close().block();

    assertThat(runs(version(instances.monolock(), "report", hourly))).isFalse();
    assertThat(runs(version(instances.monolock(), "moved", hourly))).isTrue();
  }

  @Test
  void copiedFenceKeyKeepsTokensIncreasingOnAServerWithASlowerClock() {
    // Simulates an old server whose clock is an hour ahead.
    server.command("SET", "order:fence", (token(monolock) + TimeUnit.HOURS.toMicros(1)) + " owner");
    long last = token(monolock);
    monolock.reactive().close().block();

    try (RedisServer target = RedisServer.start();
        Instances moved = new Instances(target)) {
      assertThat(token(moved.monolock())).isLessThan(last);

      server.command(
          "MIGRATE",
          target.host(),
          String.valueOf(target.port()),
          "order:fence",
          "0",
          "60000",
          "COPY",
          "REPLACE");

      assertThat(token(moved.monolock())).isGreaterThan(last);
    }
  }

  private long token(BlockingLocker locker) {
    return locker.withLock(
        "order", defaults.fenced(true), lock -> lock.fencingToken().orElseThrow());
  }

  @Test
  void hashTagsMoveOnlyTheAuxiliaryKeys() {
    BlockingLocker tagged = instances.monolock(store -> store.hashTagAuxiliaryKeys(true));
    LockOptions fenced = defaults.fenced(true);

    assertThat(overlap(version(monolock, "order", fenced), version(tagged, "order", fenced)))
        .isFalse();
    assertThat(overlap(version(tagged, "order", fenced), version(monolock, "order", fenced)))
        .isFalse();
    assertThat(server.commandAsLong("EXISTS", "order:fence", "{order}:fence")).isEqualTo(2);
  }
}
