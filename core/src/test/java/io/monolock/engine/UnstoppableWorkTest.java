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

  private final VirtualLocker v = new VirtualLocker();
  private final Lock lock = v.get(v.locker.acquire("a", LockOptions.of(TTL)));
  private final Sinks.Empty<Void> stopped = Sinks.empty();

  /** Keeps the store readable after the locker has closed. */
  @BeforeEach
  void ignoreClose() {
    v.store.always(
        StoreOperation.CLOSE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
  }

  private void stop() {
    stopped.tryEmitEmpty();
    v.pass(Duration.ZERO);
  }

  @ParameterizedTest
  @ValueSource(strings = {"complete", "error", "cancel"})
  void lockIsRefreshedUntilTheWorkStops(String end) {
    Mono<String> body =
        switch (end) {
          case "complete" -> Mono.empty();
          case "error" -> Mono.error(new ArithmeticException());
          default -> Mono.never();
        };
    v.cancel(v.run(lock.releaseAfter(body, stopped.asMono())));

    v.pass(TTL.multipliedBy(3));
    assertThat(v.isFree("a")).isFalse();
    stop();

    assertThat(v.isFree("a")).isTrue();
  }

  @Test
  void lossIsSignalledWithoutWaitingForTheWork() {
    var scope = v.run(lock.releaseAfter(Mono.never(), stopped.asMono()));

    v.get(v.memory.forceRelease("a"));
    v.pass(TTL);

    assertThat(scope.error).isInstanceOf(LockLostException.class);
    assertThat(v.locker.activity()).isEmpty();
  }

  @Test
  void closingLockerReleasesOnceTheWorkStops() {
    var scope = v.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var closed = v.run(v.locker.close());
    assertThat(scope.error).isInstanceOf(LockerClosedException.class);
    assertThat(closed.isPending()).isTrue();

    stop();

    assertThat(v.isFree("a")).isTrue();
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void closingLockerAbortsOtherWorkUnderTheLock() {
    v.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var nested = v.run(lock.whileHeld(Mono.never()));

    v.run(v.locker.close());

    assertThat(nested.error).isInstanceOf(LockerClosedException.class);
  }

  @Test
  void keysExpireIfTheWorkOutlastsTheCloseTimeout() {
    v.run(lock.releaseAfter(Mono.never(), stopped.asMono()));
    var closed = v.run(v.locker.close());

    v.pass(Duration.ofSeconds(6));
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(v.isFree("a")).isFalse();

    v.pass(TTL);
    assertThat(v.isFree("a")).isTrue();
  }
}
