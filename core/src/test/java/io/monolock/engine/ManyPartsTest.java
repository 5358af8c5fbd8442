// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.Allocation;
import io.monolock.store.InVirtualTime;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;

/** The work for a lock grows in proportion to the number of its parts. */
class ManyPartsTest extends InVirtualTime {

  private final ReactiveLocker locker =
      builder(
              new FirstLetterPartitionedStore(
                  new LatencyStore(memory, Duration.ofNanos(1_000), time)))
          .build();

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void allocationGrowsLinearlyWithNumberOfParts(boolean refused, boolean callerSuppliedToken) {
    LockOptions options =
        callerSuppliedToken ? locker.defaults().token("t".repeat(22)) : locker.defaults();
    if (refused) {
      run(otherLocker().acquire("\u9999"));
    }

    long few = Allocation.of(() -> lock(100, options, refused));
    long many = Allocation.of(() -> lock(1_000, options, refused));

    assertThat(many).isLessThan(15 * few);
  }

  private void lock(int parts, LockOptions options, boolean refused) {
    List<String> keys =
        IntStream.range(0, parts).mapToObj(i -> Character.toString(0x9999 - i)).toList();
    var call = run(locker.tryWithLock(keys, options, lock -> Mono.just(1)));
    advanceTime(Duration.ofMillis(50));
    assertThat(call.isPending()).isFalse();
    assertThat(call.values).hasSize(refused ? 0 : 1);
    assertThat(isFree(keys.get(parts - 1))).isTrue();
  }
}
