// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;

class TryWithLockManyTest {

  private final VirtualLocker env = new VirtualLocker();
  private final LockOptions options = env.locker.defaults();

  @Test
  void eachSubscriptionRunsBodyOrIsEmptyAfterOneAttempt() {
    Flux<Integer> call =
        env.locker.tryWithLockMany("a", Flux.just(1, 2).filter(i -> !env.isFree("a")));
    assertThat(env.get(call.collectList())).containsExactly(1, 2);

    Lock other = env.get(env.otherLocker().acquire("a"));
    assertThat(env.get(call.collectList())).isEmpty();
    assertThat(env.store.count(ACQUIRE)).isEqualTo(2);

    env.run(other.release());
    assertThat(env.get(call.collectList())).containsExactly(1, 2);
  }

  @Test
  void notAcquiredErrorFromBodyIsPropagated() {
    Flux<Lock> nested = env.locker.acquire("a", options.waitAtMost(Duration.ZERO)).flux();

    env.run(env.locker.tryWithLockMany("a", nested)).error(LockNotAcquiredException.class);
  }

  @Test
  void storeErrorIsPropagated() {
    env.store.next(ACQUIRE, ScriptedStore.fails(StoreProblem.Reason.PERMISSION, false));

    env.run(env.locker.tryWithLockMany("a", Flux.just(1))).error(LockStoreException.class);
  }

  @Test
  void lockLossEndsBody() {
    Duration ttl = Duration.ofSeconds(1);
    var call =
        env.run(env.locker.tryWithLockMany("a", options.ttl(ttl).autoRefresh(false), Flux.never()));

    env.advanceTime(ttl);

    call.error(LockLostException.class);
  }

  @Test
  void keysAreCopiedAtAssembly() {
    List<String> keys = new ArrayList<>(List.of("a", "b"));
    Flux<String> call =
        env.locker.tryWithLockMany(keys, options, lock -> Flux.fromIterable(lock.keys()));
    keys.clear();

    assertThat(env.run(call).values).containsExactly("a", "b");
  }

  @Test
  void invalidArgumentsAreRejectedAtAssembly() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> env.locker.tryWithLockMany("", Flux.empty()));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> env.locker.tryWithLockMany("a", null, Flux.empty()));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> env.locker.tryWithLockMany(List.of("a"), options, null));
  }
}
