// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.FAIR;
import static io.monolock.redis.LockType.READER;
import static io.monolock.redis.LockType.token;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Turn;
import io.monolock.test.CommandProxy;
import io.monolock.test.FaultProxy;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;

/** Concurrent calls share scripts without affecting each other. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class BatchingTest extends RedisStoreTestBase {

  private final RedisServer server;
  private final RedisLockStore store;

  BatchingTest(RedisServer server) {
    this.server = server;
    this.store = storeOn(server);
  }

  private static final int CALLS = 200;
  private static final Duration HOUR = Duration.ofHours(1);

  private static LockKeys key(int number) {
    return LockKeys.of("lock:" + number);
  }

  /**
   * Makes all calls while neither the event loop nor the timer thread can flush, and returns
   * results or failure reasons.
   */
  private static List<Object> callConcurrently(RedisLockStore store, IntFunction<Mono<?>> call) {
    result(store.warmUp());
    PipelinedConnection connection = Lockers.awaitConnection(store);
    CompletableFuture<Void> allCallsMade = new CompletableFuture<>();

    return result(
        Flux.range(0, CALLS)
            .doFirst(() -> SharedTimer.execute(allCallsMade::join))
            .doFinally(signal -> allCallsMade.complete(null))
            .flatMapSequential(
                i ->
                    call.apply(i)
                        .cast(Object.class)
                        .onErrorResume(StoreFailure.class, e -> Mono.just(e.reason())))
            .collectList()
            .subscribeOn(Schedulers.fromExecutor(connection::runOnEventLoop)));
  }

  @Test
  void readersOfOneKeyShareScripts() {
    LockStore readers = READER.of(store);
    long before = calls(server, "evalsha");

    assertThat(
            callConcurrently(
                store,
                i ->
                    readers.acquire(
                        new AcquireRequest(
                            A, token(i), "reader " + i, LONG.multipliedBy(1 + i), false))))
        .containsOnly(new Granted(true, OptionalLong.empty()));
    assertThat(server.commandAsString("HGET", "lock:a:about", token(7))).isEqualTo("reader 7");
    List<Object> released =
        callConcurrently(
            store,
            i -> readers.release(new ReleaseRequest(A, i == 7 ? BOB : token(i), Duration.ZERO)));

    assertThat(calls(server, "evalsha") - before).isEqualTo(6);
    assertThat(released.remove(7)).isEqualTo(false);
    assertThat(released).containsOnly(true);
    assertThat(server.commandAsLong("PTTL", "lock:a"))
        .isBetween(7 * LONG.toMillis(), 8 * LONG.toMillis());
  }

  @Test
  void batchDoesNotOvertakeAQueuedWriter() {
    LockStore readers = READER.of(store);
    callConcurrently(store, i -> readers.acquire(new AcquireRequest(B, token(i), "", LONG, false)));
    READER.acquire(store, A, ALICE);
    result(
        FAIR.of(store)
            .acquire(new AcquireRequest(A, BOB, "", LONG, false).withTurn(new Turn(HOUR, false))));

    List<Object> grants =
        callConcurrently(
            store,
            i ->
                readers.acquire(
                    new AcquireRequest(A, token(i), "", LONG, false)
                        .withTurn(new Turn(i == 7 ? LONG : HOUR.plus(HOUR), false))));

    assertThat(grants.remove(7)).isInstanceOf(Busy.class);
    assertThat(grants).hasOnlyElementsOfType(Granted.class);
    assertThat(server.commandAsLong("HEXISTS", "lock:a:queue", token(7))).isOne();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "READER"})
  void failingExtensionDoesNotAffectItsBatch(LockType type) {
    callConcurrently(
        store, i -> type.of(store).acquire(new AcquireRequest(key(i), token(i), "", LONG, false)));
    server.command("DEL", "lock:7", "lock:8");
    server.command("RPUSH", "lock:8", "element");
    long before = calls(server, "evalsha");

    List<Object> extended =
        callConcurrently(
            store, i -> type.of(store).extend(new ExtendRequest(key(i), token(i), HOUR)));

    assertThat(calls(server, "evalsha") - before).isEqualTo(5);
    assertThat(extended.remove(8)).isEqualTo(Reason.MISUSE);
    assertThat(extended.remove(7)).isEqualTo(false);
    assertThat(extended).containsOnly(true);
    assertThat(server.commandAsLong("PTTL", "lock:9")).isGreaterThan(LONG.toMillis());
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "FAIR", "READER"})
  void extendAllSendsFullBatchesAndConfirmsEachFailure(LockType type) {
    callConcurrently(
        store, i -> type.of(store).acquire(new AcquireRequest(key(i), token(i), "", LONG, false)));
    server.command("DEL", "lock:7", "lock:8");
    server.command("RPUSH", "lock:8", "element");
    long before = calls(server, "evalsha");

    List<Object> extended = extendAll(type.of(store), LockType::token);

    assertThat(calls(server, "evalsha") - before).isEqualTo(4);
    assertThat(extended.remove(8)).isEqualTo(Reason.MISUSE);
    assertThat(extended.remove(7)).isEqualTo(false);
    assertThat(extended).hasSize(CALLS - 2).containsOnly(true);
    assertThat(server.commandAsLong("PTTL", "lock:199")).isGreaterThan(LONG.toMillis());
  }

  @Test
  void smallCallsOfExtendAllShareScripts() {
    callConcurrently(store, i -> store.acquire(new AcquireRequest(key(i), ALICE, "", LONG, false)));
    callConcurrently(
        store, i -> store.acquire(new AcquireRequest(key(CALLS + i), ALICE, "", LONG, false)));
    long before = calls(server, "evalsha");

    List<Object> extended =
        callConcurrently(
            store,
            i ->
                store
                    .extendAll(
                        List.of(
                            new ExtendRequest(key(i), ALICE, HOUR, Context.empty()),
                            new ExtendRequest(key(CALLS + i), ALICE, HOUR, Context.empty())))
                    .all(ExtendRequest.Result::extended));

    assertThat(extended).containsOnly(true);
    assertThat(calls(server, "evalsha") - before).isLessThan(CALLS / 4);
  }

  /** Returns results or failure reasons, in the order of the keys. */
  private static List<Object> extendAll(LockStore view, IntFunction<String> token) {
    List<ExtendRequest> all =
        IntStream.range(0, CALLS)
            .mapToObj(i -> new ExtendRequest(key(i), token.apply(i), HOUR, Context.empty()))
            .toList();
    return result(
        view.extendAll(all)
            .sort(Comparator.comparingInt(ExtendRequest.Result::index))
            .<Object>map(
                outcome ->
                    outcome.failure() instanceof StoreFailure e ? e.reason() : outcome.extended())
            .collectList());
  }

  @ParameterizedTest
  @CsvSource({"true, false", "false, false", "true, true", "false, true"})
  void extensionsSucceedBehindAProxyThatRejectsOrMisroutesBatches(
      boolean rejects, boolean inOneCall) {
    callConcurrently(store, i -> store.acquire(new AcquireRequest(key(i), ALICE, "", LONG, false)));
    AtomicInteger batches = new AtomicInteger();
    CommandProxy.Rule rule =
        command -> {
          int keys = command.get(0).startsWith("EVAL") ? Integer.parseInt(command.get(2)) : 0;
          if (keys <= 1) {
            return Optional.empty();
          }
          batches.incrementAndGet();
          return Optional.of(
              rejects
                  ? "-CROSSSLOT Keys in request don't hash to the same slot"
                  : "*" + keys + "\r\n:0".repeat(keys));
        };
    try (CommandProxy proxy = CommandProxy.before(server, () -> rule)) {
      RedisLockStore proxied = storeOn(RedisURI.create(proxy.uri()));
      callConcurrently(proxied, i -> Mono.empty());
      for (int round = 0; round < 2; round++) {
        batches.set(0);
        assertThat(
                inOneCall
                    ? extendAll(proxied, i -> ALICE)
                    : callConcurrently(
                        proxied, i -> proxied.extend(new ExtendRequest(key(i), ALICE, HOUR))))
            .containsOnly(true);
        if (round == 0) {
          // Within one call, the reply to the first batch may arrive before the second is sent.
          assertThat(batches).hasValueBetween(inOneCall ? 1 : 2, 2);
        } else {
          assertThat(batches).hasValue(0);
        }
      }
    }
  }

  @Test
  void tokenThatOccursTwiceInABatchIsFreshOnlyOnce() {
    List<Object> grants =
        callConcurrently(
            store,
            i ->
                READER
                    .of(store)
                    .acquire(new AcquireRequest(A, i == 0 ? BOB : ALICE, "", LONG, false)));

    assertThat(grants).filteredOn(grant -> ((Granted) grant).fresh()).hasSize(2);
  }

  @Test
  void batchesContinueAfterLostConnection() {
    try (FaultProxy proxy = FaultProxy.before(server)) {
      RedisLockStore behindProxy = RedisLockStore.create(client, RedisURI.create(proxy.uri()));
      callConcurrently(
          behindProxy,
          i -> behindProxy.acquire(new AcquireRequest(key(i), token(i), "", LONG, false)));
      assertThat(extendAll(behindProxy, LockType::token)).containsOnly(true);
      HeldReplies replies = proxy.holdReplies();
      var lost =
          CompletableFuture.supplyAsync(
              () -> extendAll(behindProxy, LockType::token), task -> new Thread(task).start());
      await().until(replies::isHolding);
      proxy.cut();
      replies.release();
      assertThat(lost.join()).contains(Reason.UNKNOWN_OUTCOME);
      long before = calls(server, "evalsha");

      assertThat(extendAll(behindProxy, LockType::token)).containsOnly(true);

      assertThat(calls(server, "evalsha") - before).isLessThan(5);
      result(behindProxy.close());
    }
  }
}
