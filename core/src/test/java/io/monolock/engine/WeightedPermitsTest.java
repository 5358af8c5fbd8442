// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

class WeightedPermitsTest extends InVirtualTime {

  private static final LockOptions TEN =
      LockOptions.of(Duration.ofSeconds(30)).permits(10).waitAtMost(Duration.ofMinutes(1));

  private final ReactiveLocker locker = otherLocker();

  private int inUse;
  private int maxInUse;

  private Mono<Void> hold(ReactiveLocker owner, int weight, long millis) {
    return owner.withLock(
        "a",
        TEN.weight(weight),
        lock -> {
          inUse += lock.weight();
          maxInUse = Math.max(maxInUse, inUse);
          return Mono.delay(Duration.ofMillis(millis), time)
              .doOnNext(any -> inUse -= weight)
              .then();
        });
  }

  @Test
  void invalidWeightsAreRejectedAtAssembly() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> locker.acquire("a", TEN.weight(11)))
        .withMessageContaining("weight(11) exceeds permits(10)");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> locker.acquire("a", TEN.weight(2).shared(true)))
        .withMessageContaining("remove weight(2)");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TEN.weight(0))
        .withMessageContaining("between 1 and 10,000, was 0");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TEN.weight(10_001))
        .withMessageContaining("was 10,001");
  }

  @Test
  void weightIsRejectedIfStoreDoesNotSupportIt() {
    class WithoutWeights extends MinimalStore {
      WithoutWeights(LockStore store) {
        super(store);
      }

      @Override
      public LockStore in(Mode mode) {
        return new WithoutWeights(store.in(mode));
      }
    }
    ReactiveLocker decorated = builder(new WithoutWeights(memory)).build();

    assertThatIllegalArgumentException()
        .isThrownBy(() -> decorated.acquire("a", TEN.weight(2)))
        .withMessageContaining("WithoutWeights does not support weight(2)");
    assertThat(run(decorated.acquire("a", TEN)).value().weight()).isOne();
  }

  @Test
  void lighterLeaseIsNotHandedToHeavierWaiter() {
    run(otherLocker().acquire("a", TEN.weight(8))).value();
    Lock blocker = run(otherLocker().acquire("a", TEN.weight(2))).value();
    var light = run(locker.acquire("a", TEN.weight(2)));
    var heavy = run(locker.acquire("a", TEN.weight(3)));
    advanceTime(Duration.ofMillis(1));
    run(blocker.release());
    advanceTime(Duration.ofMillis(5));

    run(light.value().release());

    assertThat(heavy.isPending()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void steadyLightCallersDoNotStarveHeavyCaller(boolean sameLocker) {
    for (int i = 0; i < 8; i++) {
      run(hold(locker, 1, 50 + 7L * i).repeat());
    }
    advanceTime(Duration.ofMillis(500));

    var large = run(hold(sameLocker ? locker : otherLocker(), 9, 1));
    advanceTime(Duration.ofMillis(150));

    assertThat(large.error).isNull();
    assertThat(large.isPending()).isFalse();
    assertThat(maxInUse).isBetween(9, 10);
  }

  @Test
  void mixedWeightsOfSeveralLockersAllFinishWithinLimit() {
    Random random = new Random(1);
    List<ReactiveLocker> lockers = List.of(locker, otherLocker(), otherLocker());

    var all =
        run(
            Flux.range(0, 300)
                .flatMap(
                    i -> hold(lockers.get(i % 3), 1 + random.nextInt(10), 1 + random.nextInt(20)),
                    300));
    advanceTime(Duration.ofSeconds(6));

    assertThat(all.error).isNull();
    assertThat(all.isPending()).isFalse();
    assertThat(maxInUse).isEqualTo(10);
    assertThat(isFree("a")).isTrue();
  }

  @Test
  void attachCannotClaimMoreWeightThanTokenHolds() {
    String token = run(locker.acquire("a", TEN.weight(3))).value().token();

    assertThat(run(otherLocker().attach(List.of("a"), token, TEN.weight(3))).value().weight())
        .isEqualTo(3);
    assertThat(
            run(otherLocker().attach(List.of("a"), token, TEN.weight(4)))
                .error(LockStoreException.class))
        .hasMessageContaining("cannot raise its weight");
  }
}
