// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Detection of a silent connection from the times of its last command and its last reply. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class SilenceDetectionTest extends RedisStoreTestBase {

  private static final Duration LIMIT = Duration.ofMillis(400);

  private FaultProxy proxy;
  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisServer server) {
    proxy = FaultProxy.before(server);
    store = storeOn(RedisURI.create(proxy.uri()));
    acquire(store, A, ALICE);
  }

  @AfterEach
  void closeProxy() {
    proxy.reset();
    proxy.close();
  }

  private CompletableFuture<Boolean> sendCallWithoutReply() {
    proxy.holdReply(1);
    return store.extend(new ExtendRequest(A, ALICE, LONG)).toFuture();
  }

  private static void assertLost(CompletableFuture<?> call) {
    assertThat(call)
        .failsWithin(TIMEOUT)
        .withThrowableOfType(ExecutionException.class)
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class, e -> assertThat(e.reason()).isEqualTo(Reason.UNKNOWN_OUTCOME));
  }

  @Test
  void silentConnectionIsReplacedWhenOverdue() {
    CompletableFuture<Boolean> call = sendCallWithoutReply();

    store.overdue(LONG);
    await().during(LIMIT.dividedBy(2)).until(() -> !call.isDone());

    await()
        .until(
            () -> {
              store.overdue(LIMIT);
              return call.isDone();
            });

    assertLost(call);
    assertThat(result(store.remaining(A, ALICE))).isPositive();
    assertThat(proxy.accepted()).isEqualTo(2);
  }

  @Test
  void silenceIsMeasuredFromFirstCallAfterIdlePeriod() {
    PipelinedConnection connection = Lockers.awaitConnection(store);
    long idleSince = System.nanoTime();
    await().until(() -> System.nanoTime() > idleSince);

    sendCallWithoutReply();

    assertThat(connection.isSilent(idleSince)).isFalse();
    assertThat(connection.isSilent(System.nanoTime())).isTrue();
  }

  @Test
  void idleConnectionIsNotSilent() {
    await().pollDelay(LIMIT.multipliedBy(2)).until(() -> true);
    store.overdue(LIMIT);
    assertThat(result(store.remaining(A, ALICE))).isPositive();
    assertThat(proxy.accepted()).isOne();
  }

  @Test
  void hangingConnectAttemptIsAbandoned() {
    proxy.blackHole(true);
    proxy.cut();
    // Wait until the store has noticed and opens another connection.
    await()
        .until(
            () -> {
              store.remaining(A, ALICE).subscribe(any -> {}, e -> {});
              return proxy.accepted() == 2;
            });
    CompletableFuture<Grant> call =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    await().during(LIMIT.dividedBy(2)).until(() -> !call.isDone());
    await()
        .until(
            () -> {
              store.overdue(LIMIT);
              return call.isDone();
            });
    proxy.blackHole(false);
    await().ignoreExceptions().until(() -> result(store.extend(new ExtendRequest(A, ALICE, LONG))));
  }

  private List<Object> subscribeToWakeUps() {
    List<Object> notifications = new CopyOnWriteArrayList<>();
    store.wakeUps(A, null).subscribe(notifications::add, notifications::add);
    await().until(() -> notifications.size() == 1);
    return notifications;
  }

  @Test
  void silentTrackedConnectionIsReplacedWhileOtherReplies() {
    List<Object> notifications = subscribeToWakeUps();
    proxy.holdReply(1);
    CompletableFuture<Grant> attempt =
        store.acquire(new AcquireRequest(A, BOB, "", LONG, false)).toFuture();
    await()
        .until(
            () -> {
              assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
              store.overdue(LIMIT);
              return attempt.isDone();
            });
    assertLost(attempt);
    await().until(() -> notifications.size() == 2);
    assertThat(proxy.accepted()).isEqualTo(3);
  }

  @Test
  void silentConnectionIsReplacedWhileTrackedConnectionReplies() {
    List<Object> notifications = subscribeToWakeUps();
    CompletableFuture<Boolean> call = sendCallWithoutReply();
    await()
        .until(
            () -> {
              assertThat(acquire(store, A, BOB)).isInstanceOf(Grant.Busy.class);
              store.overdue(LIMIT);
              return call.isDone();
            });
    assertLost(call);
    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isTrue();
    assertThat(proxy.accepted()).isEqualTo(3);
    assertThat(notifications).doesNotHaveAnyElementsOfTypes(Throwable.class);
  }

  @Test
  void connectingToHangingServerBlocksNoThread() {
    RedisClient client = RedisClient.create(proxy.uri());
    RedisLockStore blocking = RedisLockStore.create(client);
    long accepted = proxy.accepted();
    proxy.blackHole(true);
    CompletableFuture<?> call =
        blocking.acquire(new AcquireRequest(A, BOB, "", LONG, false)).toFuture();

    await().until(() -> proxy.accepted() > accepted);

    await().until(() -> threadsThatConnect().isEmpty());
    assertThat(call).isNotDone();
    result(blocking.close());
    client.shutdown(Duration.ZERO, Duration.ZERO);
  }

  private static Set<String> threadsThatConnect() {
    return Thread.getAllStackTraces().entrySet().stream()
        .filter(
            thread ->
                Stream.of(thread.getValue())
                    .anyMatch(
                        call ->
                            call.getClassName().equals(RedisClient.class.getName())
                                && call.getMethodName().startsWith("connect")))
        .map(thread -> thread.getKey().getName())
        .collect(Collectors.toSet());
  }
}
