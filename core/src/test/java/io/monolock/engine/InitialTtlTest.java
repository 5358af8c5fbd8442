// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.StoreOperation;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A {@code maxHold} below the TTL shortens the first lease. */
class InitialTtlTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final Duration MAX_HOLD = Duration.ofSeconds(4);
  private static final LockOptions UNLIMITED = LockOptions.of(TTL);
  private static final LockOptions LIMITED = LockOptions.forScope(UNLIMITED.maxHold(MAX_HOLD));

  private final VirtualLocker env = new VirtualLocker();

  private Duration storedTtl() {
    return env.get(env.memory.inspect("a")).remaining().orElseThrow();
  }

  /** Lets a holder release the key while a caller of the same locker waits for it. */
  private Lock acquireAfterLocalHolder(LockOptions holder, LockOptions waiter) {
    Sinks.Empty<Void> work = Sinks.empty();
    env.run(env.locker.withLock("a", holder, work.asMono()));
    var next = env.run(env.locker.acquire("a", waiter));
    work.tryEmitEmpty();
    env.advanceTime(Duration.ZERO);
    return next.value();
  }

  @Test
  void hungBodyLosesLockAtMaxHold() {
    var hung = env.run(env.locker.withLock("a", UNLIMITED.maxHold(MAX_HOLD), Mono.never()));
    assertThat(storedTtl()).isEqualTo(MAX_HOLD);

    env.advanceTime(MAX_HOLD.minusMillis(200));
    assertThat(hung.isPending()).isTrue();
    assertThat(storedTtl()).isLessThanOrEqualTo(Duration.ofMillis(200));
    env.advanceTime(Duration.ofMillis(200));

    assertThat(hung.error(LockLostException.class).reason()).isEqualTo(Reason.MAX_HOLD);
    assertThat(env.isFree("a")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waiterGetsShortenedLease(boolean fair) {
    Lock holder = env.get(env.otherLocker().acquire("a", UNLIMITED.fair(fair)));
    var granted =
        env.run(
            env.locker
                .acquire("a", LIMITED.fair(fair))
                .flatMap(
                    lock ->
                        lock.ttl().doOnNext(ttl -> assertThat(lock.remaining()).isLessThan(ttl))));
    env.advanceTime(MAX_HOLD.plusSeconds(1));

    env.get(holder.release());
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(granted.value()).isEqualTo(MAX_HOLD);
  }

  @Test
  void shortenedLeaseIsHandedOffLocally() {
    Lock lock = acquireAfterLocalHolder(LIMITED, LIMITED);

    assertThat(env.store.calls()).containsOnly(StoreOperation.ACQUIRE);
    assertThat(storedTtl()).isEqualTo(MAX_HOLD);
    assertThat(lock.remaining()).isLessThan(MAX_HOLD);
  }

  @Test
  void limitedWaiterDoesNotInheritFullLease() {
    Lock lock = acquireAfterLocalHolder(UNLIMITED, LIMITED);

    assertThat(storedTtl()).isEqualTo(MAX_HOLD);
    assertThat(lock.remaining()).isLessThan(MAX_HOLD);
  }

  @Test
  void unlimitedWaiterDoesNotInheritShortenedLease() {
    Lock lock = acquireAfterLocalHolder(LIMITED, UNLIMITED);

    assertThat(storedTtl()).isEqualTo(TTL);
    assertThat(lock.remaining()).isGreaterThan(MAX_HOLD);
  }

  @Test
  void defaultMaxHoldKeepsLongerTtlWhole() {
    Duration ttl = Duration.ofDays(3);
    var body = env.run(env.locker.withLock("a", ttl, Mono.never()));
    assertThat(storedTtl()).isEqualTo(ttl);

    env.advanceTime(Duration.ofDays(2));

    assertThat(body.isPending()).isTrue();
    assertThat(storedTtl()).isEqualTo(Duration.ofDays(1));
  }

  @Test
  void explicitMaxHoldOf24HoursShortensLongerTtl() {
    Duration day = Duration.ofHours(24);

    env.run(
        env.locker.withLock("a", LockOptions.of(Duration.ofDays(3)).maxHold(day), Mono.never()));

    assertThat(storedTtl()).isEqualTo(day);
  }

  @Test
  void manuallyManagedLockKeepsFullTtl() {
    Lock lock = env.get(env.locker.acquire("a", UNLIMITED.maxHold(MAX_HOLD)));

    assertThat(storedTtl()).isEqualTo(TTL);
    assertThat(lock.remaining()).isGreaterThan(MAX_HOLD);
  }

  @Test
  void lockWithoutAutoRefreshKeepsFullTtl() {
    Lock lock = env.get(env.locker.acquire("a", LIMITED.autoRefresh(false)));

    assertThat(storedTtl()).isEqualTo(TTL);
    assertThat(lock.remaining()).isGreaterThan(MAX_HOLD);
  }

  @ParameterizedTest
  @CsvSource({"2, 4", "10, 10", "60, 30"})
  void firstLeaseCoversHoldAtLeastUpToTtl(int holdAtLeast, int lease) {
    env.get(env.locker.acquire("a", LIMITED.holdAtLeast(Duration.ofSeconds(holdAtLeast))));

    assertThat(storedTtl()).isEqualTo(Duration.ofSeconds(lease));
  }

  @Test
  void keyOfHungBodyIsKeptForHoldAtLeast() {
    Duration holdAtLeast = Duration.ofSeconds(10);
    env.run(env.locker.withLock("a", LIMITED.holdAtLeast(holdAtLeast), Mono.never()));

    env.advanceTime(holdAtLeast.minusMillis(1));
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.isFree("a")).isTrue();
  }
}
