// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.test.DroppedSignals;
import io.monolock.test.LatePublisher;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

/** A loss is signalled once and on time, and cancels the body. */
@Tag("thorough")
class LossUnderFaultsTest extends LockerBehindProxy {

  private static final Duration TTL = OPTIONS.ttl();

  private final AtomicInteger cancelled = new AtomicInteger();
  private final List<Object> values = new CopyOnWriteArrayList<>();
  private final List<Throwable> errors = new CopyOnWriteArrayList<>();

  LossUnderFaultsTest(RedisServer server) {
    super(server);
  }

  /** Starts a scope with a body that never ends. */
  private Lock startScope() {
    return startScope(Mono.never());
  }

  private Lock startScope(Mono<?> body) {
    CompletableFuture<Lock> started = new CompletableFuture<>();
    locker
        .withLock(
            "key",
            OPTIONS,
            lock ->
                body.doOnRequest(n -> started.complete(lock))
                    .doOnCancel(cancelled::incrementAndGet))
        .subscribe(values::add, errors::add);
    return Mono.fromFuture(started).block(LIMIT);
  }

  private void assertLost(Reason reason) {
    assertThat(values).isEmpty();
    assertThat(errors)
        .singleElement()
        .isInstanceOfSatisfying(
            LockLostException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    assertThat(cancelled).hasValue(1);
    awaitWithinPeriod().until(() -> events.count("lost " + reason) == 1);
    assertThat(events.count("lost")).isEqualTo(1);
  }

  @ParameterizedTest
  @MethodSource("io.monolock.faults.Fault#all")
  void faultLongerThanLeaseCausesOneLossAtDeadline(Fault fault) throws Exception {
    Lock lock = startScope();
    AutoCloseable end = fault.beginFor(this);
    failRefresh(fault);
    clock.skip(lock.remaining().minus(TTL.dividedBy(10)));
    sleep(Duration.ofMillis(50));
    assertThat(errors).isEmpty();

    clock.skip(TTL.dividedBy(10));

    assertThat(lock.isValid()).isFalse();
    awaitWithinPeriod().pollInterval(Duration.ofMillis(2)).until(() -> !errors.isEmpty());
    end.close();
    assertLost(fault.reason());
    awaitWithinPeriod().until(() -> isFree("key"));
  }

  @Test
  void deletedKeyIsDetectedAtNextRefreshAndStopsRefresh() {
    startScope();
    server.command("DEL", "key");
    long extensions = sent.extensions("key");
    skipToRefresh();

    awaitWithinPeriod().until(() -> !errors.isEmpty());

    assertLost(Reason.TAKEN);
    skipToRefreshAndSync();
    assertThat(sent.extensions("key")).isLessThanOrEqualTo(extensions + 1);
    assertThat(sent.releases("key")).isLessThanOrEqualTo(1);
  }

  @Test
  void foreignTokenCausesLossAndIsLeftUntouched() {
    startScope();
    server.command("SET", "key", "another client", "PX", "60000");
    long extensions = sent.extensions("key");
    skipToRefresh();

    awaitWithinPeriod().until(() -> !errors.isEmpty());

    assertLost(Reason.TAKEN);
    skipToRefreshAndSync();
    assertThat(sent.extensions("key")).isLessThanOrEqualTo(extensions + 1);
    assertThat(server.commandAsString("GET", "key")).isEqualTo("another client");
    assertThat(pttl("key")).isGreaterThan(50_000);
  }

  @Test
  void signalsFromBodyAfterLossAreDropped(DroppedSignals dropped) {
    dropped.allow(); // the body keeps emitting after its cancellation
    LatePublisher<String> body = new LatePublisher<>();
    locker.withLockMany("key", OPTIONS, lock -> body).subscribe(values::add, errors::add);
    awaitWithinPeriod().until(() -> body.subscriptions() == 1);
    body.next("before");
    server.command("DEL", "key");
    skipToRefresh();
    awaitWithinPeriod().until(() -> body.cancellations() > 0 && !errors.isEmpty());

    body.next("after");
    body.complete();

    assertThat(values).containsExactly("before");
    assertThat(errors).singleElement().isInstanceOf(LockLostException.class);
  }

  @Test
  void lockBecomesInvalidAtDeadlineWithoutReplyFromRedis() {

    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    var keepAlive = lock.keepAlive().subscribe(any -> {}, errors::add);
    server.pause();

    clock.skip(TTL);

    assertThat(lock.isValid()).isFalse();
    assertThat(lock.remaining()).isZero();
    server.resume();
    assertThatThrownBy(() -> lock.extend(TTL).block(LIMIT)).isInstanceOf(LockLostException.class);
    assertThat(lock.isValid()).isFalse();
    keepAlive.dispose();
  }

  @Test
  void lossWithoutSubscribersDropsNoError() {
    Lock ignored = locker.acquire("ignored", OPTIONS).block(LIMIT);
    Lock unsubscribed = locker.acquire("left", OPTIONS).block(LIMIT);
    var keepAlive = unsubscribed.keepAlive().subscribe();
    refresh(1);
    server.command("DEL", "ignored", "left");
    keepAlive.dispose();
    clock.skip(TTL);

    awaitWithinPeriod().until(() -> events.count("lost") == 2);

    assertThat(ignored.isValid()).isFalse();
    assertThat(releaseWithRetry(ignored)).isFalse();
    assertThat(releaseWithRetry(unsubscribed)).isFalse();
  }
}
