// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/**
 * Stores, subscribers, observers, retry specs, schedulers and loggers run outside the engine lock.
 */
class ForeignCallsTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private final VirtualLocker env = new VirtualLocker();
  private final ForeignCallDetector detector = new ForeignCallDetector();
  private final StoreLocker locker = detector.build(env.store, env.time, Schedulers.immediate());
  private final LockOptions options =
      LockOptions.of(TTL)
          .retry(
              Retry.from(
                  failures ->
                      detector.watch(
                          "retry", failures.delayElements(Duration.ofMillis(500), env.time))));
  private final PrintStream standardError = System.err;

  @AfterEach
  void restoreLog() {
    System.setErr(standardError);
  }

  @Test
  void detectorReportsCallUnderEngineLock() {
    locker.engine().lock().run(() -> locker.engine().store().overdue(TTL));

    assertThat(detector.violations()).hasSize(1);
  }

  @Test
  void noCollaboratorIsCalledUnderEngineLock() {
    System.setErr(
        new PrintStream(
            new OutputStream() {
              @Override
              public void write(int b) {
                detector.check("log");
              }
            }));

    Stream.of(
            options,
            options.fenced(true),
            options.fair(true),
            options.shared(true),
            options.permits(2))
        .forEach(this::contend);
    manageManually();
    simulateOutage();
    run(locker.withLock("open", options, detector.watch("body", Mono.never()).then()));
    run(locker.acquire("open", options));
    run(locker.close());
    env.advanceTime(TTL);

    assertThat(detector.violations()).isEmpty();
    assertThat(detector.calls())
        .contains(
            "acquire", "transfer", "extend", "release", "leave", "wakeUps", "overdue", "close")
        .contains(
            "asked", "waiting", "acquired", "notAcquired", "refreshFailed", "lost", "released")
        .contains("subscriber", "body", "retry", "schedule", "log");
  }

  private void contend(LockOptions mode) {
    Lock other = env.get(env.otherLocker().acquire("a", TTL));
    run(locker.acquire("a", mode.waitAtMost(Duration.ofSeconds(1))));
    env.advanceTime(Duration.ofSeconds(1));
    for (int seconds : new int[] {0, 4, 1}) {
      run(locker.withLock("a", mode, Mono.delay(Duration.ofSeconds(seconds), env.time)));
    }
    env.cancel(run(locker.acquire(List.of("a", "b"), mode)));
    env.get(other.release());
    env.advanceTime(TTL);
  }

  private void manageManually() {
    Lock lock = run(locker.acquire("manual", options.fenced(true))).value();
    run(lock.extend(TTL));
    run(lock.ttl());
    run(locker.attach(lock.keys(), lock.token(), options.fenced(true)));
    run(locker.list("m"));
    run(locker.forceRelease("manual"));
    env.store.changePrimary();
  }

  private void simulateOutage() {
    env.store
        .always(EXTEND, ScriptedStore.neverReplies())
        .always(RELEASE, ScriptedStore.neverReplies());
    run(locker.withLock("outage", options, detector.watch("body", Mono.never()).then()));
    env.advanceTime(TTL.multipliedBy(3));
  }

  private <T> SignalProbe<T> run(Publisher<T> publisher) {
    return env.run(detector.watch("subscriber", publisher));
  }
}
