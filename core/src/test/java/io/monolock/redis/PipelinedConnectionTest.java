// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.protocol.RedisCommand;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Resends;
import io.monolock.redis.connection.ScriptCall;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.OrderedFuture;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.Race;
import io.netty.util.concurrent.DefaultEventExecutor;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Mono;

/** Tests, without a server, when calls are flushed and how their replies are tracked. */
class PipelinedConnectionTest extends RedisStoreTestBase {

  private static final Duration LIMIT = Duration.ofMillis(50);

  private static final ScriptRequest REQUEST =
      new ScriptRequest(LuaScript.load("release"), ScriptRequest.ReplyType.INTEGER, new String[0]);

  private final DefaultEventExecutor loop = new DefaultEventExecutor();
  private final List<Thread> flushes = new CopyOnWriteArrayList<>();
  private volatile Runnable duringFlush = () -> {};
  private volatile boolean open = true;
  private volatile Throwable errorReply;

  private final StatefulRedisConnection<String, String> connection = connection();
  private final PipelinedConnection link = pipelined();

  private PipelinedConnection pipelined() {
    return new PipelinedConnection(
        connection,
        new PipelinedConnection.Link(null, loop, () -> false, new CompletableFuture<>()));
  }

  @AfterEach
  void shutDownLoop() throws InterruptedException {
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
  }

  @SuppressWarnings("unchecked")
  private StatefulRedisConnection<String, String> connection() {
    return (StatefulRedisConnection<String, String>)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {StatefulRedisConnection.class},
            (proxy, method, args) ->
                switch (method.getName()) {
                  case "getResources" -> client.getResources();
                  case "getOptions" -> ClientOptions.create();
                  case "dispatch" -> lostWithConnection((RedisCommand<?, ?, ?>) args[0]);
                  case "isOpen" -> open;
                  case "flushCommands" -> flushed();
                  default -> null;
                });
  }

  private Object lostWithConnection(RedisCommand<?, ?, ?> command) {
    open = false;
    if (errorReply != null) {
      command.completeExceptionally(errorReply);
    }
    return command;
  }

  private Object flushed() {
    flushes.add(Thread.currentThread());
    Runnable once = duringFlush;
    duringFlush = () -> {};
    once.run();
    return null;
  }

  private void send() {
    link.sendReactive(Mono.never(), new BaseSubscriber<>() {}, false);
  }

  private void receiveReply() throws InterruptedException {
    loop.submit(link::onCallCompleted).await();
  }

  /** Sends calls from the event loop, as reply handlers do, and waits for the flush. */
  private void sendFromLoop(int calls) throws InterruptedException {
    loop.submit(
            () -> {
              for (int i = 0; i < calls; i++) {
                send();
              }
            })
        .await();
    loop.submit(() -> {}).await();
  }

  @BeforeEach
  void makeReady() throws InterruptedException {
    loop.submit(link::markReady).await();
  }

  @Test
  void everyCallIsFlushedByEventLoopToKeepOrder() throws InterruptedException {
    for (int i = 0; i < 3; i++) {
      send();
      receiveReply();
    }
    assertThat(flushes).hasSize(3).doesNotContain(Thread.currentThread());
  }

  @Test
  void callsSentWhileOthersAreInFlightShareOneFlush() throws InterruptedException {
    send();
    receiveReply();
    send();
    loop.submit(() -> {}).await();
    flushes.clear();

    sendFromLoop(10);
    assertThat(flushes).hasSize(1).doesNotContain(Thread.currentThread());
    sendFromLoop(10);
    assertThat(flushes).hasSize(2);
  }

  @Test
  void callMadeDuringFlushTriggersAnotherFlush() throws InterruptedException {
    send();
    receiveReply();
    send();
    loop.submit(() -> {}).await();
    flushes.clear();

    duringFlush = this::send;
    sendFromLoop(1);
    loop.submit(() -> {}).await();

    assertThat(flushes).hasSize(2);
  }

  @Test
  void callIsFlushedAfterEventLoopHasShutDown() throws InterruptedException {
    send();
    receiveReply();
    send();
    shutDownLoop();
    flushes.clear();

    send();
    send();

    assertThat(flushes).hasSize(2);
  }

  @Test
  void connectionIsNotSilentAfterAnyReply() throws InterruptedException {
    send();
    send();
    long sentAt = System.nanoTime();
    TimeUnit.NANOSECONDS.sleep(LIMIT.toNanos());
    assertThat(link.isSilent(sentAt)).isTrue();
    receiveReply();
    assertThat(link.isSilent(sentAt)).isFalse();
  }

  @Test
  void connectionThatJustOpenedIsNotOpenedAgain() {
    Race.run(
        300,
        () -> {
          CompletableFuture<PipelinedConnection> opening = new CompletableFuture<>();
          ReconnectingConnection shared = new ReconnectingConnection(attempt -> opening);
          OrderedFuture<PipelinedConnection> awaited = shared.connect();
          return Race.between(
                  () -> opening.complete(pipelined()),
                  () -> {
                    while (!awaited.isDone()) {
                      shared.connect();
                    }
                  })
              .thenCheck(() -> assertThat(shared.connect()).isSameAs(awaited));
        });
  }

  @Test
  void replyThatClosesTheConnectionBeforeSendReturnsDecidesTheOutcome() {
    errorReply = new RedisCommandExecutionException("NOAUTH Authentication required.");
    ReconnectingConnection shared =
        new ReconnectingConnection(
            attempt ->
                open
                    ? CompletableFuture.completedFuture(link)
                    : CompletableFuture.failedFuture(
                        new RedisCommandExecutionException("WRONGPASS")),
            CompletableFuture::completedFuture);

    Mono<Object> call = new ScriptCall<>(shared, new Resends(), REQUEST, value -> value);

    assertThat(failure(call).reason()).isEqualTo(Reason.PERMISSION);
  }

  @Test
  void callLostWithConnectionHasUnknownOutcome() {
    ReconnectingConnection shared =
        new ReconnectingConnection(attempt -> CompletableFuture.completedFuture(link));
    ScriptCall<Object> call = new ScriptCall<>(shared, new Resends(), REQUEST, value -> value);
    assertThat(failure(call).reason()).isEqualTo(Reason.UNKNOWN_OUTCOME);
  }
}
