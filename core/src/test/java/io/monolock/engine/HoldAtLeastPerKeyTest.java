// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** A token can hold several locks, and {@code holdAtLeast} applies only to the keys of its own. */
class HoldAtLeastPerKeyTest {

  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final LockOptions OWN =
      LockOptions.of(Duration.ofSeconds(5)).token("t".repeat(22));

  private final VirtualLocker v = new VirtualLocker();

  private Duration ttl(String key) {
    return v.get(v.memory.inspect(key)).remaining().orElseThrow();
  }

  @Test
  void otherKeyOfTheTokenIsFreeAfterItsRelease() {
    Mono<Integer> order = v.locker.withLock("order", OWN, Mono.just(1));

    v.get(v.locker.withLock("report", OWN.holdAtLeast(HOUR), order));

    assertThat(v.isFree("order")).isTrue();
    assertThat(ttl("report")).isEqualTo(HOUR);
  }

  @Test
  void releaseOfSeveralKeysKeepsEachForItsOwnTime() {
    v.get(v.locker.acquire("a", OWN.holdAtLeast(HOUR)));
    v.get(v.locker.acquire("b", OWN.holdAtLeast(MINUTE)));
    Lock all = v.get(v.locker.acquire(List.of("a", "b", "c"), OWN));

    assertThat(v.get(all.release())).isTrue();

    assertThat(ttl("a")).isEqualTo(HOUR);
    assertThat(ttl("b")).isEqualTo(MINUTE);
    assertThat(v.isFree("c")).isTrue();
  }

  @Test
  void sameKeyStaysLockedWhenAnotherHandleOfTheTokenReleasesIt() {
    v.get(v.locker.acquire("a", OWN.holdAtLeast(HOUR)));

    v.get(v.locker.withLock("a", OWN, Mono.just(1)));

    assertThat(ttl("a")).isEqualTo(HOUR);
  }
}
