// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.publisher.Sinks;

class DrainTest {

  private final VirtualLocker v = new VirtualLocker();
  private final LockOptions finishing = v.locker.defaults().finishOnCancel(true);
  private final Sinks.Empty<Void> work = Sinks.empty();

  @Test
  void waitsOnlyForFinishingBodiesThatWereAlreadyRunning() {
    v.run(v.locker.withLock("running", finishing, work.asMono()));
    v.run(v.locker.withLock("cancellable", Mono.never()));
    v.run(v.locker.acquire("handle", finishing));

    var drain = v.run(v.locker.drain());
    var later = v.run(v.locker.withLock("later", finishing, Mono.never()));
    v.pass(Duration.ofSeconds(1));
    assertThat(drain.isPending()).isTrue();
    work.tryEmitEmpty();
    v.pass(Duration.ofMillis(100));

    assertThat(drain.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(later.isPending()).isTrue();
    assertThat(v.isFree("later")).isFalse();
  }

  @Test
  void drainAndCloseShareTheCloseTimeout() {
    var body = v.run(v.locker.withLock("a", finishing, Mono.never()));

    var closed = v.run(v.locker.drain().then(v.locker.close()));
    v.pass(Duration.ofMillis(4_900));
    assertThat(body.isPending()).isTrue();
    v.pass(Duration.ofMillis(200));

    assertThat(body.error).isInstanceOf(LockerClosedException.class);
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void timeBetweenDrainAndCloseDoesNotCount() {
    v.run(v.locker.drain());
    var body = v.run(v.locker.withLock("a", finishing, Mono.never()));
    v.pass(Duration.ofMinutes(1));

    v.run(v.locker.close());
    v.pass(Duration.ofMillis(4_900));

    assertThat(body.isPending()).isTrue();
  }

  @Test
  void secondScopeOfAHandleDelaysItsReleaseTheDrainAndTheClose() {
    var first =
        v.run(
            v.locker.withLock(
                "a",
                lock ->
                    Mono.never().doOnCancel(() -> lock.releaseAfter(work.asMono()).subscribe())));
    v.cancel(first);

    var drain = v.run(v.locker.drain());
    var closed = v.run(v.locker.close());
    v.pass(Duration.ofSeconds(1));
    assertThat(drain.isPending()).isTrue();
    assertThat(v.isFree("a")).isFalse();
    work.tryEmitEmpty();
    v.pass(Duration.ZERO);

    assertThat(List.of(drain.end, closed.end)).containsOnly(SignalType.ON_COMPLETE);
  }
}
