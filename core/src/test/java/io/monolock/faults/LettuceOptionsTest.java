// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.test.CommandRecorder;
import io.monolock.test.FaultProxy;
import io.monolock.test.KeyScanner;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Lettuce configurations that replay, drop or reject commands, or never complete them. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class LettuceOptionsTest extends LockerUnderFault {

  private static final LockOptions SHORT_WAIT = OPTIONS.waitAtMost(Duration.ofMillis(600));
  private static final LockOptions LONG_WAIT = OPTIONS.waitAtMost(Duration.ofSeconds(10));

  private final RedisServer server;
  private FaultProxy proxy;

  LettuceOptionsTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void open() {
    proxy = FaultProxy.before(server);
  }

  @AfterEach
  void closeProxy() {
    proxy.reset();
    closeAll();
    proxy.close();
  }

  enum Setup {
    DEFAULT(options -> options),
    NO_TIMEOUT(options -> options.timeoutOptions(TimeoutOptions.create())),
    SHORT_TIMEOUT(
        options -> options.timeoutOptions(TimeoutOptions.enabled(Duration.ofMillis(150)))),
    DROPPING_REPLAY_FILTER(options -> options.replayFilter(command -> true)),
    REJECT_COMMANDS(options -> options.disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS)),
    NO_RECONNECT(options -> options.autoReconnect(false)),
    SHORT_QUEUE(options -> options.requestQueueSize(10)),
    PUBLISH_ON_SCHEDULER(options -> options.publishOnScheduler(true)),
    RESP2(options -> options.protocolVersion(ProtocolVersion.RESP2));

    private final UnaryOperator<ClientOptions.Builder> change;

    Setup(UnaryOperator<ClientOptions.Builder> change) {
      this.change = change;
    }

    ClientOptions options() {
      return change.apply(ClientOptions.builder()).build();
    }
  }

  private ReactiveLocker locker(Setup setup) {
    return locker(setup, COMMAND_TIMEOUT);
  }

  private ReactiveLocker locker(Setup setup, Duration commandTimeout) {
    ReactiveLocker locker =
        locker(client(null, setup.options()), RedisURI.create(proxy.uri()), commandTimeout);
    warmUp(locker);
    return locker;
  }

  /** Calls the locker's and the lock's operations, and emits the outcome of each. */
  private static Flux<String> callAllOperations(ReactiveLocker locker, Lock held) {
    return Flux.mergeSequential(
        outcome("acquire", () -> locker.acquire("acquire", SHORT_WAIT)),
        outcome("tryAcquire", () -> locker.tryAcquire("tryAcquire", OPTIONS)),
        outcome("withLock", () -> locker.withLock("with", SHORT_WAIT, lock -> Mono.just(1))),
        outcome("extend", () -> held.extend(Duration.ofSeconds(40))),
        outcome("ttl", held::ttl),
        outcome("attach", () -> locker.attach(List.of("held"), held.token(), OPTIONS)),
        outcome("inspect", () -> locker.inspect("held")),
        outcome("forceRelease", () -> locker.forceRelease("other")));
  }

  private static void assertAllFailWithStoreError(ReactiveLocker locker, Lock held) {
    Duration taken =
        timed(
            () ->
                assertThat(callAllOperations(locker, held).collectList().block(LIMIT))
                    .hasSize(8)
                    .allMatch(outcome -> outcome.endsWith(": LockStoreException")));
    assertThat(taken).isLessThan(Duration.ofSeconds(10));
    assertThat(held.isValid()).isTrue();
  }

  private void assertRecovered(ReactiveLocker locker, Lock held) {
    await()
        .atMost(LIMIT)
        .until(
            () ->
                callAllOperations(locker, held)
                    .all(outcome -> !outcome.endsWith(": LockStoreException"))
                    .block(LIMIT));
    assertThat(releaseWithRetry(held)).isTrue();
    // The successful acquisitions above are still held. The locker must free all other keys.
    for (String key : List.of("acquire", "tryAcquire")) {
      locker.forceRelease(key).block(LIMIT);
    }
    await().atMost(LIMIT).until(() -> KeyScanner.of(server).matching("*").isEmpty());
  }

  @ParameterizedTest
  @EnumSource
  void everyCallTimesOutWithoutReplies(Setup setup) {
    ReactiveLocker locker = locker(setup);
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);
    proxy.blackHole(true);

    assertAllFailWithStoreError(locker, held);

    proxy.blackHole(false);
    assertRecovered(locker, held);
  }

  @ParameterizedTest
  @EnumSource
  void everyCallFailsWithoutConnection(Setup setup) {
    ReactiveLocker locker = locker(setup);
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);
    proxy.refuse();
    proxy.cut();

    assertAllFailWithStoreError(locker, held);

    proxy.accept();
    assertRecovered(locker, held);
  }

  @Test
  void everyCallTerminatesWithoutLettuceTimeouts() {
    everyCallTimesOutWithoutReplies(Setup.NO_TIMEOUT);
    everyCallFailsWithoutConnection(Setup.NO_TIMEOUT);
  }

  @ParameterizedTest
  @EnumSource
  void acquisitionWithLostReplyGetsOneGrantAndOneFencingToken(Setup setup) throws Exception {
    ReactiveLocker locker = locker(setup, LONG_TIMEOUT);
    locker.withLock("other", OPTIONS.fenced(true), lock -> Mono.just(1)).block(LIMIT);
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      proxy.dropReplies(true);
      CompletableFuture<Lock> acquiring = locker.acquire("key", LONG_WAIT.fenced(true)).toFuture();
      await().until(() -> exists(server, "key"));
      String fence = server.commandAsString("GET", "key:fence");
      proxy.dropReplies(false);

      Lock lock = acquiring.get(10, TimeUnit.SECONDS);
      assertThat(server.commandAsString("GET", "key:fence")).isEqualTo(fence);
      assertThat(fence).startsWith(lock.fencingToken().getAsLong() + " ");
      await().until(() -> events.attempts("key").size() == 1);
      int attempts = events.attempts("key").get(0);
      assertThat(attempts).isGreaterThanOrEqualTo(2);
      assertThat(
              recorder.commands("evalsha").stream()
                  .filter(command -> command.words().contains("key")))
          .as("attempts by the locker, without replays by Lettuce")
          .hasSizeLessThanOrEqualTo(attempts);
      assertThat(releaseWithRetry(lock)).isTrue();
    }
    assertThat(exists(server, "key")).isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void releaseWithLostReplyReturnsTrue(Setup setup) {
    ReactiveLocker locker = locker(setup);
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<Boolean> release = lock.release().toFuture();
    await().until(() -> !exists(server, "key"));
    proxy.dropReplies(false);

    assertThat(releaseWithRetry(lock)).isTrue();
    await().until(release::isDone);
  }

  @Test
  void extensionWithLostReplyHasUnknownOutcomeAndKeepsLock() {
    ReactiveLocker locker = locker(Setup.DEFAULT);
    Lock lock = locker.acquire("key", OPTIONS).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<Void> extending = lock.extend(Duration.ofSeconds(90)).toFuture();
    await().until(() -> server.commandAsLong("PTTL", "key") > 60_000);
    proxy.dropReplies(false);

    assertThat(failure(extending))
        .isInstanceOfSatisfying(
            LockStoreException.class, e -> assertThat(e.reason()).isEqualTo(UNKNOWN_OUTCOME));
    assertThat(lock.isValid()).isTrue();
    await()
        .ignoreExceptionsInstanceOf(LockStoreException.class)
        .until(() -> lock.extend(Duration.ofSeconds(120)).thenReturn(true).block(LIMIT));
    assertThat(lock.remaining()).isGreaterThan(Duration.ofSeconds(100));
  }

  @ParameterizedTest
  @EnumSource(
      value = Setup.class,
      names = {"DEFAULT", "REJECT_COMMANDS"})
  void acquisitionInFlightAtDisconnectIsInDoubtAndReleased(Setup setup) {
    ReactiveLocker locker = locker(setup, LONG_TIMEOUT);
    proxy.dropReplies(true);
    CompletableFuture<Lock> acquiring = locker.acquire("key", NO_RETRY).toFuture();
    await().until(() -> exists(server, "key"));
    proxy.dropReplies(false);

    assertThat(failure(acquiring))
        .isInstanceOfSatisfying(
            LockStoreException.class,
            e -> {
              assertThat(e.reason()).isEqualTo(UNKNOWN_OUTCOME);
              assertThat(e.isTransient()).isTrue();
            });
    await().atMost(Duration.ofSeconds(5)).until(() -> !exists(server, "key"));
  }

  @Test
  void firstCallSucceedsDespiteRejectCommands() {
    ReactiveLocker locker =
        locker(client(null, Setup.REJECT_COMMANDS.options()), RedisURI.create(proxy.uri()));

    List<Lock> locks =
        Flux.range(0, 20)
            .flatMap(i -> locker.tryAcquire("key" + i, OPTIONS))
            .collectList()
            .block(LIMIT);

    assertThat(locks).hasSize(20);
  }

  @ParameterizedTest
  @EnumSource(
      value = Setup.class,
      names = {"DEFAULT", "DROPPING_REPLAY_FILTER", "REJECT_COMMANDS", "PUBLISH_ON_SCHEDULER"})
  void closeFailsWaitersAsClosedAndNotAsCancelled(Setup setup) {
    ReactiveLocker locker = locker(setup);
    server.command("SET", "busy", "another client", "PX", "60000");
    List<CompletableFuture<Lock>> waiting =
        Stream.concat(
                IntStream.range(0, 10).mapToObj(i -> locker.acquire("busy", LONG_WAIT)),
                IntStream.range(0, 10).mapToObj(i -> locker.acquire("key" + i, LONG_WAIT)))
            .map(Mono::toFuture)
            .toList();
    proxy.refuse();
    proxy.cut();
    List<CompletableFuture<Lock>> during =
        IntStream.range(0, 10).mapToObj(i -> locker.acquire("busy", LONG_WAIT).toFuture()).toList();

    locker.close().block(LIMIT);

    assertThat(Stream.concat(waiting.stream(), during.stream()))
        .filteredOn(CompletableFuture::isCompletedExceptionally)
        .hasSizeGreaterThanOrEqualTo(20)
        .allMatch(call -> failure(call) instanceof LockerClosedException);
    assertThat(waiting).allMatch(CompletableFuture::isDone);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsFailInsteadOfHangingAfterResourcesShutDown(boolean publishOnScheduler)
      throws Exception {
    ClientResources resources = DefaultClientResources.create();
    // This client is never shut down: without its resources, that would hang waiting for threads.
    RedisClient client = RedisClient.create(resources);
    client.setOptions((publishOnScheduler ? Setup.PUBLISH_ON_SCHEDULER : Setup.DEFAULT).options());
    ReactiveLocker locker = locker(client, RedisURI.create(proxy.uri()), COMMAND_TIMEOUT);
    warmUp(locker);
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);
    Lock released = locker.acquire("released", OPTIONS).block(LIMIT);
    proxy.dropReplies(true);
    CompletableFuture<List<String>> inFlight =
        callAllOperations(locker, held).collectList().toFuture();
    CompletableFuture<Boolean> release = released.release().toFuture();

    resources.shutdown(0, 0, TimeUnit.SECONDS).get(5, TimeUnit.SECONDS);

    assertThat(inFlight)
        .succeedsWithin(LIMIT)
        .asInstanceOf(org.assertj.core.api.InstanceOfAssertFactories.list(String.class))
        .hasSize(8)
        .allMatch(outcome -> outcome.endsWith(": LockStoreException"));
    assertThat(release).failsWithin(LIMIT);
    assertAllFailWithStoreError(locker, held);
    Duration closing = timed(() -> locker.close().block(LIMIT));
    assertThat(closing).isLessThan(Duration.ofSeconds(10));
  }

  @Test
  void hangingConnectDelaysNeitherCallsNorClose() {
    ReactiveLocker locker =
        locker(
            client(null, Setup.DEFAULT.options()), RedisURI.create(proxy.uri()), COMMAND_TIMEOUT);
    proxy.blackHole(true);
    for (int i = 0; i < 3; i++) {
      int round = i;
      Flux.range(0, 50)
          .delayElements(Duration.ofMillis(5))
          .flatMap(n -> outcome("", () -> locker.tryAcquire("key" + round + n, OPTIONS)))
          .blockLast(LIMIT);
    }

    proxy.blackHole(false);
    Duration recovered =
        timed(() -> locker.acquire("key", LONG_WAIT).block(LIMIT).release().block(LIMIT));
    assertThat(recovered).isLessThan(Duration.ofSeconds(5));
    assertThat(timed(() -> locker.close().block(LIMIT))).isLessThan(Duration.ofSeconds(5));
  }

  @Test
  void fullRequestQueueFailsAsUnavailable() {
    ReactiveLocker locker = locker(Setup.SHORT_QUEUE);
    proxy.blackHole(true);
    List<CompletableFuture<Lock>> calls =
        IntStream.range(0, 20)
            .mapToObj(i -> locker.tryAcquire("key" + i, OPTIONS).toFuture())
            .toList();

    assertThat(calls)
        .filteredOn(call -> ((LockStoreException) failure(call)).reason() == UNAVAILABLE)
        .hasSizeBetween(1, 10);
  }

  @Test
  void requestQueueOfTenServesHundredWaiters() {
    ReactiveLocker locker = locker(Setup.SHORT_QUEUE);

    Long done =
        Flux.range(0, 100)
            .flatMap(i -> locker.withLock("key" + i, LONG_WAIT, lock -> Mono.just(i)), 100)
            .count()
            .block(LIMIT);

    assertThat(done).isEqualTo(100);
    await().atMost(LIMIT).until(() -> KeyScanner.of(server).matching("*").isEmpty());
  }

  @Test
  @SuppressWarnings({"unchecked", "rawtypes"})
  void connectionStalledByRebindIsReplaced() {
    Object started = rebindStarted();
    Queue<Channel> channels = new ConcurrentLinkedQueue<>();
    ClientResources resources =
        DefaultClientResources.builder()
            .nettyCustomizer(
                new NettyCustomizer() {
                  @Override
                  public void afterChannelInitialized(Channel channel) {
                    channels.add(channel);
                  }
                })
            .build();
    ReactiveLocker locker =
        locker(
            client(resources, ClientOptions.create()),
            RedisURI.create(proxy.uri()),
            COMMAND_TIMEOUT);
    warmUp(locker);
    Lock held = locker.acquire("held", OPTIONS).block(LIMIT);

    // Repeated, because Lettuce may reset the attribute.
    await()
        .until(
            () -> {
              channels.forEach(
                  channel ->
                      channel
                          .attr((AttributeKey) AttributeKey.valueOf("rebindAddress"))
                          .set(started));
              return failsWithTransientError(locker.acquire("key", NO_RETRY));
            });
    assertRecovered(locker, held);
    closeAll();
    resources.shutdown(0, 2, TimeUnit.SECONDS);
  }

  private static boolean failsWithTransientError(Mono<Lock> acquisition) {
    return Boolean.TRUE.equals(
        acquisition
            .flatMap(Lock::release)
            .map(any -> false)
            .onErrorResume(LockStoreException.class, e -> Mono.just(e.isTransient()))
            .block(LIMIT));
  }

  /** Returns the state that Lettuce 7 sets on a channel while it rebinds to another server. */
  private static Object rebindStarted() {
    try {
      return Stream.of(Class.forName("io.lettuce.core.protocol.RebindState").getEnumConstants())
          .filter(state -> state.toString().equals("STARTED"))
          .findFirst()
          .orElseThrow();
    } catch (ClassNotFoundException e) {
      assumeTrue(false, "this version of Lettuce does not rebind connections");
      return "";
    }
  }
}
