// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Opening, sharing, losing and reopening connections. */
@Tag("thorough")
class ConnectionLossTest extends RedisStoreTestBase {

  private final RedisServer server = RedisServer.start();
  private final RedisLockStore store = storeOn(server);

  @AfterEach
  void closeServer() {
    server.close();
  }

  private static void assertUnknownOutcome(CompletableFuture<?> call) {
    assertThat(call)
        .failsWithin(TIMEOUT)
        .withThrowableOfType(ExecutionException.class)
        .withCauseInstanceOf(StoreFailure.class)
        .satisfies(
            e -> {
              StoreFailure failure = (StoreFailure) e.getCause();
              assertThat(failure.reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
              assertThat(failure.isTransient()).isTrue();
            });
  }

  private List<CompletableFuture<Grant>> startCallsInFlight(int count) {
    server.pause();
    List<CompletableFuture<Grant>> calls = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      calls.add(
          store
              .acquire(new AcquireRequest(LockKeys.of("lost" + i), ALICE, "", LONG, false))
              .toFuture());
    }
    return calls;
  }

  private long connectionsSoFar() {
    return server
        .commandAsString("INFO", "stats")
        .lines()
        .filter(line -> line.startsWith("total_connections_received:"))
        .mapToLong(line -> Long.parseLong(line.substring(line.indexOf(':') + 1).trim()))
        .sum();
  }

  @Test
  void unusedStoreOpensNoConnection() {
    long before = connectionsSoFar();
    RedisLockStore unused = storeOn(server);
    unused.acquire(new AcquireRequest(A, ALICE, "", LONG, false));
    unused.close().block(TIMEOUT);
    assertThat(connectionsSoFar()).isEqualTo(before);
  }

  @Test
  void concurrentFirstCallsShareOneConnection() {
    long before = connectionsSoFar();
    Flux.range(0, 200)
        .flatMap(
            i ->
                store
                    .acquire(new AcquireRequest(LockKeys.of("key" + i), ALICE, "", LONG, false))
                    .subscribeOn(Schedulers.boundedElastic()),
            200)
        .blockLast(TIMEOUT);
    assertThat(connectionsSoFar()).isEqualTo(before + 1);
    assertThat(server.commandAsLong("DBSIZE")).isEqualTo(200);
  }

  @Test
  void firstCallMayRunOnNonBlockingThread() {
    assertThat(
            result(
                store
                    .acquire(new AcquireRequest(AB, ALICE, "", LONG, true))
                    .subscribeOn(Schedulers.parallel())))
        .isInstanceOf(Granted.class);
  }

  /** The engine decides when a call is overdue; the connection's timeout does not. */
  @Test
  void callOutlivesUriTimeout() {
    RedisURI uri = RedisURI.create(server.uri());
    uri.setTimeout(Duration.ofMillis(500));
    RedisLockStore shortTimeoutStore = storeOn(uri);
    result(
        shortTimeoutStore
            .warmUp()
            .thenReturn(true)
            .retry(20)); // retried because a busy machine may miss the timeout
    acquire(shortTimeoutStore, A, ALICE);
    server.pause();
    CompletableFuture<Boolean> call =
        shortTimeoutStore.extend(new ExtendRequest(A, ALICE, LONG)).toFuture();
    await().during(Duration.ofMillis(700)).until(() -> !call.isDone());
    server.resume();
    assertThat(call).succeedsWithin(TIMEOUT).isEqualTo(true);
  }

  @Test
  void cancellingFirstCallDoesNotAffectOtherCalls() {
    server.pause();
    Disposable first = store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).subscribe();
    CompletableFuture<Grant> second =
        store.acquire(new AcquireRequest(B, ALICE, "", LONG, false)).toFuture();
    first.dispose();
    server.resume();
    assertThat(second).succeedsWithin(TIMEOUT).isInstanceOf(Granted.class);
  }

  @RepeatedTest(5)
  void inFlightCallsFailWhenServerDiesAndAreNotReplayed() {
    acquire(store, A, ALICE);
    List<CompletableFuture<Grant>> lost = startCallsInFlight(100);
    server.kill();
    lost.forEach(ConnectionLossTest::assertUnknownOutcome);

    server.restart();
    long before = connectionsSoFar();
    assertThat(result(store.extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    assertThat(server.commandAsLong("DBSIZE")).isZero();
    assertThat(connectionsSoFar()).isEqualTo(before + 1);
  }

  @Test
  void connectionClosedByServerIsReplaced() {
    acquire(store, A, ALICE);
    for (int i = 0; i < 20; i++) {
      server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
      await()
          .ignoreExceptionsInstanceOf(StoreFailure.class)
          .untilAsserted(() -> assertThat(result(store.remaining(A, ALICE))).isPositive());
    }
    await()
        .untilAsserted(
            () ->
                assertThat(server.commandAsString("CLIENT", "LIST").lines().count()).isEqualTo(2));
  }

  @Test
  void storeIsUnavailableWhileServerIsDownAndThenRecovers() {
    RedisServer down = RedisServer.start();
    down.kill();
    try (down) {
      RedisLockStore early = storeOn(down);
      for (Mono<?> call : exclusiveHolderCalls(early, A)) {
        StoreFailure failure = failure(call);
        assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
        assertThat(failure.isTransient()).isTrue();
        assertThat(failure).hasMessageContaining("" + down.port());
      }
      down.restart();
      assertThat(acquire(early, A, ALICE)).isInstanceOf(Granted.class);
    }
  }

  @Test
  void inFlightCallsFailWhenStoreIsClosed() {
    acquire(store, A, ALICE);
    List<CompletableFuture<Grant>> lost = startCallsInFlight(10);
    store.close().block(TIMEOUT);
    lost.forEach(ConnectionLossTest::assertUnknownOutcome);
  }

  @Test
  void closeWhileConnectingLeavesNoConnection() {
    server.pause();
    CompletableFuture<Grant> early =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    CompletableFuture<Void> closed = store.close().toFuture();
    server.resume();
    assertThat(closed).succeedsWithin(TIMEOUT);
    assertThat(early)
        .failsWithin(TIMEOUT)
        .withThrowableOfType(ExecutionException.class)
        .havingCause()
        .isInstanceOfSatisfying(
            StoreFailure.class, e -> assertThat(e.reason()).isEqualTo(Reason.UNAVAILABLE));
    await()
        .untilAsserted(
            () -> assertThat(server.commandAsString("CLIENT", "LIST").lines().count()).isOne());
  }

  @Test
  void closeDoesNotWaitForConnectionThatNeverOpens() {
    server.pause();
    CompletableFuture<Grant> early =
        store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).toFuture();
    store.close().block(TIMEOUT);
    assertThat(early).isCompletedExceptionally();
  }

  @Test
  void closeLeavesClientUsable() {
    acquire(store, A, ALICE);
    store.close().block(TIMEOUT);
    assertThat(acquire(storeOn(server), A, ALICE)).isInstanceOf(Granted.class);
    await()
        .untilAsserted(
            () ->
                assertThat(server.commandAsString("CLIENT", "LIST").lines().count()).isEqualTo(2));
  }

  @Test
  void storeUsesDefaultUriOfClient() {
    RedisClient named = RedisClient.create(server.uri());
    try {
      RedisLockStore onNamed = closedAfterTest(RedisLockStore.create(named));
      assertThat(
              result(
                  onNamed
                      .acquire(new AcquireRequest(A, ALICE, "", LONG, true))
                      .subscribeOn(Schedulers.parallel())))
          .isInstanceOf(Granted.class);
      server.kill();
      server.restart();
      await()
          .ignoreExceptionsInstanceOf(StoreFailure.class)
          .untilAsserted(() -> assertThat(acquire(onNamed, A, ALICE)).isInstanceOf(Granted.class));
    } finally {
      named.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    }
  }

  @Test
  void clientWithoutUriFailsWithHint() {
    StoreFailure failure = failure(RedisLockStore.create(client).remaining(A, ALICE));
    assertThat(failure.reason()).isEqualTo(Reason.MISUSE);
    assertThat(failure.isTransient()).isFalse();
    assertThat(failure).hasMessageContaining("RedisLockStore.create(client, uri)");
  }

  @Test
  void shutDownClientIsPermanentlyUnavailable() {
    RedisClient gone = RedisClient.create();
    RedisLockStore onGone = RedisLockStore.create(gone, RedisURI.create(server.uri()));
    acquire(onGone, A, ALICE);
    gone.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    await()
        .atMost(10, TimeUnit.SECONDS)
        .untilAsserted(
            () -> {
              StoreFailure failure = failure(onGone.remaining(A, ALICE));
              assertThat(failure.reason()).isEqualTo(Reason.UNAVAILABLE);
              assertThat(failure.isTransient()).isFalse();
            });
    onGone.close().block(TIMEOUT);
  }

  /** Lettuce reports a close on the client's threads, which the application may have shut down. */
  @Test
  void closeCompletesEvenIfLettuceNeverReportsIt() {
    AtomicBoolean silent = new AtomicBoolean(true);
    ClientResources resources =
        ClientResources.builder()
            .nettyCustomizer(
                new NettyCustomizer() {
                  @Override
                  public void afterChannelInitialized(Channel channel) {
                    channel
                        .pipeline()
                        .addFirst(
                            new ChannelOutboundHandlerAdapter() {
                              @Override
                              public void close(
                                  ChannelHandlerContext context, ChannelPromise promise) {
                                var unused =
                                    context.close(silent.get() ? context.newPromise() : promise);
                              }
                            });
                  }
                })
            .build();
    RedisClient own = RedisClient.create(resources);
    try {
      RedisLockStore onOwn = RedisLockStore.create(own, RedisURI.create(server.uri()));
      acquire(onOwn, A, ALICE);

      assertThat(onOwn.close().toFuture()).succeedsWithin(TIMEOUT);
    } finally {
      silent.set(false);
      resources.shutdown(0, 2, TimeUnit.SECONDS).awaitUninterruptibly(TIMEOUT.toMillis());
    }
  }
}
