// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** A token can hold several locks, and {@code holdAtLeast} applies only to the keys of its lock. */
class HoldAtLeastPerKeyTest {

  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final LockOptions WITH_TOKEN =
      LockOptions.of(Duration.ofSeconds(5)).token("t".repeat(22));

  private final VirtualLocker env = new VirtualLocker();

  private Duration ttl(String key) {
    return env.get(env.memory.inspect(key)).remaining().orElseThrow();
  }

  @Test
  void otherKeyOfSameTokenIsFreeAfterRelease() {
    Mono<Integer> order = env.locker.withLock("order", WITH_TOKEN, Mono.just(1));

    env.get(env.locker.withLock("report", WITH_TOKEN.holdAtLeast(HOUR), order));

    assertThat(env.isFree("order")).isTrue();
    assertThat(ttl("report")).isEqualTo(HOUR);
  }

  @Test
  void multiKeyReleaseAppliesHoldAtLeastPerKey() {
    env.get(env.locker.acquire("a", WITH_TOKEN.holdAtLeast(HOUR)));
    env.get(env.locker.acquire("b", WITH_TOKEN.holdAtLeast(MINUTE)));
    Lock all = env.get(env.locker.acquire(List.of("a", "b", "c"), WITH_TOKEN));

    assertThat(env.get(all.release())).isTrue();

    assertThat(ttl("a")).isEqualTo(HOUR);
    assertThat(ttl("b")).isEqualTo(MINUTE);
    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void keyStaysLockedWhenOtherHandleOfSameTokenReleases() {
    env.get(env.locker.acquire("a", WITH_TOKEN.holdAtLeast(HOUR)));

    env.get(env.locker.withLock("a", WITH_TOKEN, Mono.just(1)));

    assertThat(ttl("a")).isEqualTo(HOUR);
  }
}
