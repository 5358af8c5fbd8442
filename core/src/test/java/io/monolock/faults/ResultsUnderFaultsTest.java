// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The results "kept" and "busy" stay true when connections break. */
@Tag("thorough")
class ResultsUnderFaultsTest extends LockerBehindProxy {

  private static final Duration HOUR = Duration.ofHours(1);

  ResultsUnderFaultsTest(RedisServer server) {
    super(server);
  }

  @Test
  void giverWhoseGrantWasLostLeavesTheReceiversLeaseAlone() {
    proxy.dropReplies(true);
    CompletableFuture<Lock> acquisition = locker.acquire("key", OPTIONS).toFuture();
    awaitTaken("key");
    proxy.dropReplies(false);
    Lock lock = assertThat(acquisition).succeedsWithin(LIMIT).actual();
    assertThat(server.commandAsString("GET", "key")).startsWith(lock.token());

    assertThat(lock.releaseAndKeepFor(HOUR).block(LIMIT)).isTrue();
    server.command("PEXPIRE", "key", Long.toString(2 * HOUR.toMillis()));
    skipToRefreshAndSync();

    assertThat(pttl("key")).isGreaterThan(HOUR.toMillis());
  }

  @Test
  void lostLockIsNotKeptAfterLostReply() {
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    server.command("DEL", "key");
    long before = sent.scripts();
    proxy.dropReplies(true);

    CompletableFuture<Boolean> kept = lock.releaseAndKeepFor(HOUR).toFuture();
    await().until(() -> sent.scripts() > before);
    proxy.cut();
    proxy.dropReplies(false);

    assertThat(kept).succeedsWithin(LIMIT).isEqualTo(false);
  }

  @Test
  void singleAttemptBehindWaiterFailsOnceTheLocalHolderHasFinished() {
    Lock lock = locker.acquire("key", HOUR).block(LIMIT);
    CompletableFuture<Lock> waiter = locker.acquire("key", OPTIONS.waitAtMost(HOUR)).toFuture();
    await().until(() -> sent.scripts() > 3); // The waiter has been refused, and tries again.
    proxy.refuse();
    proxy.cut();

    lock.release().onErrorComplete().subscribe();

    await()
        .untilAsserted(
            () ->
                assertThat(locker.tryAcquire("key").materialize().block(LIMIT).getThrowable())
                    .isInstanceOf(LockStoreException.class));
    assertThat(waiter).isNotDone();
  }
}
