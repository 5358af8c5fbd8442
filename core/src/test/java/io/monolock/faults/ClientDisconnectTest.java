// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Socket requests that are cancelled when the client disconnects, as in a web server. */
@Tag("thorough")
class ClientDisconnectTest extends LockerBehindProxy {

  private final AtomicBoolean isRunning = new AtomicBoolean();
  private final AtomicBoolean isCancelled = new AtomicBoolean();
  private final AtomicBoolean mayEnd = new AtomicBoolean();
  private WebServer web;

  ClientDisconnectTest(RedisServer server) {
    super(server);
  }

  @AfterEach
  void closeWeb() throws IOException {
    mayEnd.set(true);
    web.close();
  }

  private Socket request(Publisher<?> response) throws IOException {
    web = new WebServer(response);
    return new Socket(InetAddress.getLoopbackAddress(), web.port());
  }

  private Mono<Object> untilCancelled() {
    return Mono.never()
        .doOnSubscribe(any -> isRunning.set(true))
        .doOnCancel(() -> isCancelled.set(true));
  }

  @Test
  void disconnectDuringBodyReleasesLock() throws IOException {
    proxy.delayReplies(Duration.ofMillis(20));
    Socket browser = request(locker.withLock("key", OPTIONS, lock -> untilCancelled()));
    await().untilTrue(isRunning);
    browser.close();

    awaitFree("key", SOON);
    await().untilTrue(isCancelled);
  }

  @Test
  void disconnectDuringStreamReleasesLock() throws IOException {
    Socket browser =
        request(
            locker.withLockMany(
                "key",
                OPTIONS,
                lock ->
                    Flux.interval(Duration.ofMillis(5))
                        .doOnNext(any -> isRunning.set(true))
                        .doOnCancel(() -> isCancelled.set(true))));
    await().untilTrue(isRunning);
    browser.close();

    awaitFree("key", SOON);
    await().untilTrue(isCancelled);
  }

  @Test
  void disconnectBeforeGrantLeavesNoKey() throws IOException {
    HeldReplies held = proxy.holdReplies();
    Socket browser = request(locker.withLock("key", OPTIONS, lock -> untilCancelled()));
    awaitTaken("key");
    browser.close();
    await().until(web::isDisconnected);
    held.release();

    awaitFree("key", SOON);
  }

  @Test
  void lockIsReleasedEvenIfRedisConnectionBreaksAtSameTime() throws IOException {
    Socket browser = request(locker.withLock("key", OPTIONS, lock -> untilCancelled()));
    await().untilTrue(isRunning);
    proxy.dropRequests(true);
    browser.close();
    await().untilTrue(isCancelled);
    proxy.cut();
    proxy.dropRequests(false);

    awaitFree("key", SOON);
  }

  @Test
  void lockIsReleasedImmediatelyEvenIfBodyIgnoresCancel() throws IOException {
    AtomicBoolean ended = new AtomicBoolean();
    Socket browser = request(locker.withLock("key", OPTIONS, lock -> uninterruptibleBody(ended)));
    await().untilTrue(isRunning);
    browser.close();

    awaitFree("key", SOON);
    assertThat(ended).isFalse();
    mayEnd.set(true);
    await().untilTrue(ended);
  }

  @Test
  void finishOnCancelKeepsLockUntilBodyEnds() throws IOException {
    AtomicBoolean ended = new AtomicBoolean();
    Socket browser =
        request(
            locker.withLock(
                "key", OPTIONS.finishOnCancel(true), lock -> uninterruptibleBody(ended)));
    await().untilTrue(isRunning);

    browser.close();

    await().until(web::isDisconnected);
    for (int i = 0; i < 7; i++) {
      refresh(1);
      assertThat(isFree("key")).as("the key before the end of the body").isFalse();
    }
    mayEnd.set(true);
    awaitFree("key", SOON);
    assertThat(ended).isTrue();
  }

  /** Blocks a thread and ignores interrupts. */
  private Mono<Object> uninterruptibleBody(AtomicBoolean ended) {
    return Mono.fromRunnable(
            () -> {
              isRunning.set(true);
              while (!mayEnd.get()) {
                boolean unused = Thread.interrupted();
                LockSupport.parkNanos(1_000_000);
              }
              ended.set(true);
            })
        .subscribeOn(Schedulers.boundedElastic());
  }

  /** Serves one request, and cancels the response when the client closes the connection. */
  private static final class WebServer implements Closeable {

    private final ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    private final AtomicBoolean disconnected = new AtomicBoolean();

    WebServer(Publisher<?> response) throws IOException {
      Thread thread = new Thread(() -> serve(response), "monolock-web-server");
      thread.setDaemon(true);
      thread.start();
    }

    int port() {
      return listener.getLocalPort();
    }

    boolean isDisconnected() {
      return disconnected.get();
    }

    private void serve(Publisher<?> response) {
      try (Socket client = listener.accept()) {
        Disposable request = Flux.from(response).subscribe();
        while (client.getInputStream().read() >= 0) {
          // discard the request
        }
        request.dispose();
        disconnected.set(true);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void close() throws IOException {
      listener.close();
    }
  }
}
