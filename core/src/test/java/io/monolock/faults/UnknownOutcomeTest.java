// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.store.StoreProblem;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/**
 * A command without a reply is neither a success nor a failure, and the locker resolves it later.
 */
@Tag("thorough")
class UnknownOutcomeTest extends LockerBehindProxy {

  UnknownOutcomeTest(RedisServer server) {
    super(server);
  }

  private static void assertFails(StoreProblem.Reason reason, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            LockStoreException.class,
            e -> {
              assertThat(e.reason()).isEqualTo(reason);
              assertThat(e.keys()).containsExactly("key");
              assertThat(e.isTransient()).isTrue();
            });
  }

  private static void assertUnknown(ThrowingCallable call) {
    assertFails(StoreProblem.Reason.UNKNOWN_OUTCOME, call);
  }

  @Test
  void timedOutAcquisitionHasUnknownOutcomeAndIsReleased() {
    openWithShortTimeout();

    server.pause();
    assertUnknown(() -> locker.acquire("key", ONCE).block(LIMIT));
    // The unresponsive connection is closed by now, so this command may or may not be sent.
    assertThatThrownBy(() -> locker.tryAcquire("key", ONCE).block(LIMIT))
        .isInstanceOf(LockStoreException.class);
    server.resume();
    await().atMost(SOON).until(() -> sent.releases("key") > 0);
    awaitFree("key", SOON);
  }

  @ParameterizedTest
  @EnumSource(DisconnectedBehavior.class)
  void disconnectBeforeReplyHasUnknownOutcomeAndIsReleased(DisconnectedBehavior behavior) {
    client.setOptions(ClientOptions.builder().disconnectedBehavior(behavior).build());
    proxy.cut();
    await()
        .ignoreExceptions()
        .until(() -> locker.acquire("warm-up", ONCE).flatMap(Lock::release).block(LIMIT));
    proxy.dropReplies(true);
    CompletableFuture<Lock> lock = locker.acquire("key", NO_RETRY).toFuture();
    awaitTaken("key");
    proxy.dropReplies(false);

    assertUnknown(() -> Mono.fromFuture(lock).block(LIMIT));
    awaitFree("key", SOON);
  }

  @Test
  void acquisitionWithoutConnectionFailsAsUnavailable() {
    proxy.refuse();
    proxy.cut();
    await()
        .ignoreExceptionsInstanceOf(AssertionError.class)
        .untilAsserted(
            () ->
                assertFails(
                    StoreProblem.Reason.UNAVAILABLE,
                    () -> locker.acquire("key", ONCE).block(LIMIT)));
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void lostReplyDoesNotBlockNextAttempt() {
    LockOptions eager = OPTIONS.retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(10)));
    proxy.dropReplies(true);
    CompletableFuture<Lock> lock = locker.acquire("key", eager).toFuture();
    awaitTaken("key");
    server.command("PEXPIRE", "key", "30000");
    proxy.dropReplies(false);

    assertThat(lock).succeedsWithin(SOON);
    assertThat(lock.join().isValid()).isTrue();
    assertThat(server.commandAsLong("PTTL", "key")).isGreaterThan(50_000);
    await()
        .during(Duration.ofMillis(1_200)) // a release in doubt would be repeated after a second
        .atMost(SOON)
        .until(() -> !isFree("key"));
    assertThat(lock.join().release().block(LIMIT)).isTrue();
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void repeatedAcquisitionWithSameTokenIsOneLock() {
    LockOptions withToken = ONCE.token("Our-own-token-22-chars");
    Lock first = locker.acquire("key", withToken).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<Lock> inFlight = locker.acquire("key", withToken).toFuture();
    assertUnknown(() -> skippingTimeouts(Mono.fromFuture(inFlight)).block(LIMIT));
    proxy.dropReplies(false);

    Lock again = locker.acquire("key", withToken.waitAtMost(Duration.ofSeconds(5))).block(LIMIT);

    assertThat(again.token()).isEqualTo(first.token());
    assertThat(server.commandAsString("GET", "key")).isEqualTo(first.token());
    assertThat(releaseWithRetry(first)).isTrue();
    assertThat(isFree("key")).isTrue();
    assertThat(releaseWithRetry(again)).isFalse();
  }

  @Test
  void closeBeforeAcquireReplyFailsWaiterAndReleasesKey() {
    HeldReplies held = proxy.holdReplies();
    CompletableFuture<Lock> lock = locker.acquire("key", OPTIONS).toFuture();
    awaitTaken("key");
    CompletableFuture<Void> closed = locker.close().toFuture();

    assertThat(lock)
        .failsWithin(SOON)
        .withThrowableThat()
        .withCauseInstanceOf(LockerClosedException.class);
    assertThat(closed).isNotDone();
    held.release();
    assertThat(closed).succeedsWithin(LIMIT);
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void releaseInFlightAtCloseStillSucceeds() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropRequests(true);
    CompletableFuture<Boolean> inFlight = lock.release().toFuture();
    CompletableFuture<Void> closed = locker.close().toFuture();
    proxy.dropRequests(false);

    assertThat(closed).succeedsWithin(LIMIT);
    assertThat(releaseWithRetry(lock)).isTrue();
    assertThat(inFlight).isDone();
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void releaseExecutedTwiceReturnsTrue() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<Boolean> first = lock.release().toFuture();
    awaitFree("key", SOON);
    proxy.dropReplies(false);

    assertThat(releaseWithRetry(lock)).isTrue();
    await().until(first::isDone);
  }

  @Test
  void cancelledReleaseContinuesAndCanBeJoined() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropRequests(true);
    lock.release().subscribe().dispose();
    assertUnknown(() -> skippingTimeouts(lock.release()).block(LIMIT));
    assertThat(isFree("key")).isFalse();
    proxy.dropRequests(false);

    assertThat(releaseWithRetry(lock)).isTrue();
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void releaseIsRetriedThroughOutage() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.refuse();
    proxy.cut();
    assertThatThrownBy(() -> skippingTimeouts(lock.release()).block(LIMIT))
        .isInstanceOf(LockStoreException.class);
    assertThat(isFree("key")).isFalse();
    proxy.accept();

    awaitFree("key", SOON);
    assertThat(releaseWithRetry(lock)).isTrue();
  }

  @Test
  void extensionWithLostReplyKeepsOldDeadline() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<Void> extension = lock.extend(Duration.ofMinutes(10)).toFuture();
    await().until(() -> pttl("key") > 120_000);
    assertUnknown(() -> skippingTimeouts(Mono.fromFuture(extension)).block(LIMIT));
    assertThat(lock.remaining()).isPositive().isLessThan(OPTIONS.ttl());
    proxy.dropReplies(false);

    // The extension took effect, so the release must be retried for the extended TTL.
    assertThat(server.commandAsLong("PTTL", "key")).isGreaterThan(120_000);
    assertThat(releaseWithRetry(lock)).isTrue();
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void lockThatExpiredDuringOutageCannotBeExtended() {

    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.blackHole(true);
    expire("key");
    server.command("SET", "key", "token-of-another-cli-1", "PX", "60000");
    server.command("DEL", "key");
    proxy.blackHole(false);
    awaitReply();

    for (Mono<?> late : List.of(lock.extend(Duration.ofSeconds(10)), lock.keepAlive())) {
      assertThatThrownBy(() -> late.block(LIMIT)).isInstanceOf(LockLostException.class);
    }
    assertThat(lock.ttl().block(LIMIT)).isZero();
    awaitReply(); // all earlier commands have been executed by then
    assertThat(sent.extensions("key")).isZero();
    assertThat(isFree("key")).isTrue();
  }

  /** Waits until Redis replies on a connection. */
  private void awaitReply() {
    await()
        .ignoreExceptionsInstanceOf(LockStoreException.class)
        .until(() -> locker.inspect("other").hasElement().block(LIMIT).equals(false));
  }
}
