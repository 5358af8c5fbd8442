// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem;
import io.monolock.test.CommandProxy;
import io.monolock.test.CommandRecorder;
import io.monolock.test.RecordedCommand;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Managed services and proxies that support fewer commands than Redis, or that inspect scripts. */
@Tag("thorough")
class ManagedServicesTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ZERO);

  @RegisterExtension private final Lockers lockers = new Lockers();

  private ReactiveLocker lockerBehind(CommandProxy.Rule rule) {
    RedisServer server = lockers.closing(RedisServer.start());
    return lockers.on(lockers.closing(CommandProxy.before(server, () -> rule)).uri());
  }

  private static final Set<String> KNOWN_TO_PROXIES =
      Set.of("EVAL", "EVALSHA", "AUTH", "PING", "QUIT", "GET", "SET", "DEL", "PTTL", "PEXPIRE");

  private static Optional<String> passScripts(List<String> command) {
    return KNOWN_TO_PROXIES.contains(command.get(0))
        ? Optional.empty()
        : Optional.of("-ERR unknown command '" + command.get(0) + "'");
  }

  @Test
  void lockingWorksThroughProxyWithOnlyBasicCommands() {
    ReactiveLocker locker = lockerBehind(ManagedServicesTest::passScripts);

    Lock lock = get(locker.acquire("order:42", OPTIONS));

    assertThat(lock.isValid()).isTrue();
    assertThat(get(lock.release())).isTrue();
  }

  /** A proxy cannot route a script that has no key. */
  @Test
  void lockingWorksThroughProxyThatRejectsKeylessScripts() {
    ReactiveLocker locker =
        lockerBehind(
            command ->
                command.get(0).equals("EVAL") && command.get(2).equals("0")
                    ? Optional.of("-ERR proxy upstream not available")
                    : Optional.empty());

    assertThat(get(locker.acquire("order:42", OPTIONS)).isValid()).isTrue();
  }

  private static final Pattern CALL =
      Pattern.compile("redis\\.p?call\\(\\s*['\"](\\w+)['\"]\\s*(?:,\\s*([^,)]*))?");
  private static final Set<String> WITHOUT_KEY = Set.of("TIME", "INFO", "PING");

  /** Imitates a service whose clusters require every key to appear literally as {@code KEYS[n]}. */
  private static Optional<String> rejectComputedKeys(List<String> command) {
    return command.get(0).equals("EVAL") && hasComputedKeys(command.get(1))
        ? Optional.of(
            "-ERR bad lua script for redis cluster, all the keys that the script uses should be"
                + " passed using the KEYS array, and KEYS should not be in expression")
        : Optional.empty();
  }

  private static boolean hasComputedKeys(String script) {
    Matcher calls = CALL.matcher(script);
    while (calls.find()) {
      String key = calls.group(2);
      if (!WITHOUT_KEY.contains(calls.group(1))
          && (key == null || !key.strip().startsWith("KEYS["))) {
        return true;
      }
    }
    return false;
  }

  @Test
  void lockingWorksWhenServiceRejectsComputedKeys() {
    ReactiveLocker locker = lockerBehind(ManagedServicesTest::rejectComputedKeys);
    Lock lock = get(locker.acquire(List.of("order:1", "order:2"), OPTIONS.fenced(true)));

    assertThat(get(lock.extend(Duration.ofMinutes(1)).thenReturn("extended")))
        .isEqualTo("extended");
    assertThat(get(lock.ttl())).isPositive();
    assertThat(get(locker.inspect("order:1"))).isNotNull();
    assertThat(get(locker.tryAcquire("order:2", OPTIONS).hasElement())).isFalse();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void refreshWorksWhenServiceRejectsComputedKeys() {
    ReactiveLocker locker = lockerBehind(ManagedServicesTest::rejectComputedKeys);
    get(locker.acquire("warm-up", OPTIONS));
    LockOptions second = OPTIONS.ttl(Duration.ofSeconds(1));

    Mono<String> work =
        locker.withLock(
            "order:1", second, lock -> Mono.delay(Duration.ofSeconds(2)).thenReturn("done"));

    assertThat(work.block(LIMIT)).isEqualTo("done");
  }

  @ParameterizedTest
  @ValueSource(strings = {"+OK", "$-1", "*0", ",1.5", "#t"})
  void unexpectedReplyTypeIsReported(String reply) {
    ReactiveLocker locker =
        lockerBehind(
            command ->
                command.get(0).startsWith("EVAL") && !command.get(2).equals("0")
                    ? Optional.of(reply)
                    : Optional.empty());

    for (Mono<?> call : List.of(locker.acquire("order:1", OPTIONS), locker.inspect("order:1"))) {
      assertThatExceptionOfType(LockStoreException.class)
          .isThrownBy(() -> get(call))
          .withMessageMatching(".*(Unexpected reply|Redis returned no result).*");
    }
  }

  /** The waiter might otherwise not poll again for hours. */
  @Test
  void waiterIsWokenAlthoughFirstTrackingCommandFails() {
    RedisServer server = lockers.closing(RedisServer.start());
    AtomicBoolean hasFailed = new AtomicBoolean();
    CommandProxy.Rule rule =
        command ->
            command.contains("TRACKING") && !hasFailed.getAndSet(true)
                ? Optional.of("-LOADING by test")
                : Optional.empty();
    ReactiveLocker other =
        lockers.on(lockers.closing(CommandProxy.before(server, () -> rule)).uri());
    Lock lock = get(lockers.on(server.uri()).acquire("order:1", OPTIONS.ttl(Duration.ofHours(1))));
    Retry rarely = Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1));

    CompletableFuture<Lock> waiter =
        other.acquire("order:1", OPTIONS.waitAtMost(LIMIT).retry(rarely)).toFuture();
    await().atMost(LIMIT).untilTrue(hasFailed);
    get(lock.release());

    assertThat(waiter).succeedsWithin(LIMIT);
  }

  /** Uses a proxy that forwards the first script with keys and replaces its reply with an error. */
  private ReactiveLocker lockerWhoseGrantIsLost(RedisServer server, String error) {
    AtomicBoolean isLost = new AtomicBoolean();
    CommandProxy.Rule rule =
        command -> {
          if (!command.get(0).equals("EVAL")
              || command.get(2).equals("0")
              || isLost.getAndSet(true)) {
            return Optional.empty();
          }
          server.command(command.toArray(new String[0]));
          return Optional.of("-" + error);
        };
    return lockers.on(lockers.closing(CommandProxy.before(server, () -> rule)).uri());
  }

  @Test
  void acquireIsRetriedAfterProxyLosesItsBackend() {
    RedisServer server = lockers.closing(RedisServer.start());
    ReactiveLocker locker =
        lockerWhoseGrantIsLost(server, "ERR handle response, backend conn reset");

    assertThat(get(locker.acquire("order:1", OPTIONS.waitAtMost(LIMIT))).isValid()).isTrue();
  }

  @Test
  void unknownErrorReplyLeavesNoKey() {
    RedisServer server = lockers.closing(RedisServer.start());
    ReactiveLocker locker = lockerWhoseGrantIsLost(server, "ERR something went wrong");

    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(locker.acquire("order:1", OPTIONS.ttl(Duration.ofHours(1)))));
    await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "order:1") == 0);
  }

  /** Imitates a service that looks like a single server but has hash slots. */
  @Test
  void crossSlotErrorOfStandaloneClientNamesFenceKey() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    ReactiveLocker locker = lockers.on(cluster.ownerOf("order:42").uri());
    get(locker.acquire("order:42", OPTIONS).flatMap(Lock::release));

    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(locker.acquire("order:42", OPTIONS.fenced(true))))
        .satisfies(
            e -> assertThat(e.reason()).isEqualTo(StoreProblem.Reason.MISUSE),
            e -> assertThat(e).hasMessageContaining("order:42:fence"));
  }

  @Test
  void onlyScriptsAndInfoAreSentAfterHandshake() {
    RedisServer server = lockers.closing(RedisServer.start());
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      ReactiveLocker locker = lockers.on(server.uri());
      Lock lock = get(locker.acquire(List.of("order:1", "order:2"), OPTIONS.fenced(true)));
      get(lock.extend(Duration.ofMinutes(1)));
      get(lock.ttl());
      get(locker.inspect("order:1"));
      get(lock.release());

      await()
          .atMost(LIMIT)
          .until(() -> names(recorder).stream().filter("evalsha"::equals).count() >= 5);
      assertThat(names(recorder)).isSubsetOf("eval", "evalsha", "info", "hello", "client", "acl");
    }
  }

  private static List<String> names(CommandRecorder recorder) {
    return recorder.commands().stream()
        .filter(command -> !command.isOfScript())
        .map(RecordedCommand::name)
        .toList();
  }
}
