// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.publisher.Sinks;

/** {@code releaseAfter(body, stopped)} never frees the keys while the work is running. */
class UnstoppableWorkTest {

  private static final Duration TTL = Duration.ofSeconds(30);

  private final VirtualLocker env = new VirtualLocker();
  private final Lock lock = env.get(env.locker.acquire("a", LockOptions.of(TTL)));
  private final Sinks.Empty<Void> stopped = Sinks.empty();

  /** Keeps the store readable after the locker has closed. */
  @BeforeEach
  void ignoreClose() {
    env.store.always(
        StoreOperation.CLOSE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
  }

  private void stop() {
    stopped.tryEmitEmpty();
    env.advanceTime(Duration.ZERO);
  }

  @ParameterizedTest
  @ValueSource(strings = {"complete", "error", "cancel"})
  void lockIsRefreshedUntilWorkStops(String end) {
    Mono<String> body =
        switch (end) {
          case "complete" -> Mono.empty();
          case "error" -> Mono.error(new ArithmeticException());
          default -> Mono.never();
        };
    env.cancel(env.run(lock.releaseAfter(body, stopped.asMono())));

    env.advanceTime(TTL.multipliedBy(3));
    assertThat(env.isFree("a")).isFalse();
    stop();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lossIsSignalledWithoutWaitingForWork() {
    var scope = env.run(lock.releaseAfter(Mono.never(), stopped.asMono()));

    env.get(env.memory.forceRelease("a"));
    env.advanceTime(TTL);

    assertThat(scope.error).isInstanceOf(LockLostException.class);
    assertThat(env.locker.activity()).isEmpty();
  }

  @Test
  void closeReleasesLockOnceWorkStops() {
    var scope = env.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var closed = env.run(env.locker.close());
    assertThat(scope.error).isInstanceOf(LockerClosedException.class);
    assertThat(closed.isPending()).isTrue();

    stop();

    assertThat(env.isFree("a")).isTrue();
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void closeAbortsOtherWorkUnderLock() {
    env.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var nested = env.run(lock.whileHeld(Mono.never()));

    env.run(env.locker.close());

    assertThat(nested.error).isInstanceOf(LockerClosedException.class);
  }

  @Test
  void keysExpireIfWorkOutlastsCloseTimeout() {
    env.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var closed = env.run(env.locker.close());

    env.advanceTime(Duration.ofSeconds(6));
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(env.isFree("a")).isFalse();

    env.advanceTime(TTL);
    assertThat(env.isFree("a")).isTrue();
  }
}
