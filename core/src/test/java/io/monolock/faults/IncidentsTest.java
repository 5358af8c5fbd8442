// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockerHealth;
import io.monolock.redis.Lockers;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.StoreFailure;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

/**
 * Each incident of a real server shows in the log and in the store's health, and so does its end.
 */
@Tag("thorough")
class IncidentsTest {

  /** Starts an incident, and returns what ends it. */
  interface Fault {
    AutoCloseable start(RedisServer redis) throws Exception;
  }

  /** The cause is a pattern for the words that an administrator needs. */
  record Incident(String name, String cause, Fault fault) {
    @Override
    public String toString() {
      return name;
    }
  }

  @RegisterExtension final Lockers lockers = new Lockers();

  private final CapturedLog log = lockers.closing(new CapturedLog());
  private final RedisServer redis = lockers.closing(withUser(RedisServer.builder()).start());
  private final RedisLockStore store =
      RedisLockStore.create(redis.uri().replace("://", "://app:secret@"));
  private final ReactiveLocker locker = lockers.over(store, ofSeconds(3));

  private static RedisServer.Builder withUser(RedisServer.Builder server) {
    return server.config("user", "app on >secret ~* &* +@all");
  }

  static Stream<Incident> incidents() {
    return Stream.of(
        new Incident("stopped", "Could not connect", IncidentsTest::kill),
        new Incident("hung", "did not respond|No reply", IncidentsTest::pause),
        new Incident("full", "raise maxmemory.*OOM", setting("maxmemory", "1")),
        new Incident("no replicas", "NOREPLICAS", setting("min-replicas-to-write", "1")),
        new Incident("demoted", "READONLY", IncidentsTest::demote),
        new Incident("disk full", "MISCONF", IncidentsTest::failSaving),
        new Incident("loading", "LOADING", IncidentsTest::load),
        new Incident("busy", "BUSY", redis -> redis.keepBusy()::end),
        new Incident("too many clients", "max number of clients|connect", IncidentsTest::crowd),
        new Incident("new password", "WRONGPASS", IncidentsTest::changePassword),
        new Incident("no permission", "NOPERM", IncidentsTest::denyScripts));
  }

  private static AutoCloseable kill(RedisServer redis) {
    redis.kill();
    return redis::restart;
  }

  private static AutoCloseable pause(RedisServer redis) {
    redis.pause();
    return redis::resume;
  }

  private static Fault setting(String name, String value) {
    return redis -> {
      redis.configure(name, value);
      return redis::restoreSettings;
    };
  }

  private static AutoCloseable demote(RedisServer redis) {
    FaultProxy unreachable = FaultProxy.before(redis);
    unreachable.refuse();
    redis.command("REPLICAOF", unreachable.host(), String.valueOf(unreachable.port()));
    return () -> {
      redis.command("REPLICAOF", "NO", "ONE");
      unreachable.close();
    };
  }

  private static AutoCloseable failSaving(RedisServer redis) throws Exception {
    Path dump = Path.of(settingOf(redis, "dir"), settingOf(redis, "dbfilename"));
    Files.createDirectory(dump);
    redis.configure("save", "3600 1");
    redis.command("BGSAVE");
    await().until(() -> redis.commandAsString("INFO").contains("rdb_last_bgsave_status:err"));
    return () -> {
      Files.delete(dump);
      redis.command("SAVE");
    };
  }

  private static String settingOf(RedisServer redis, String name) {
    return ((List<?>) redis.command("CONFIG", "GET", name)).get(1).toString();
  }

  private static AutoCloseable load(RedisServer redis) {
    redis.restartLoading(Duration.ofMinutes(2));
    return () -> redis.command("CONFIG", "SET", "key-load-delay", "0");
  }

  private static AutoCloseable crowd(RedisServer redis) {
    redis.configure("maxclients", "1");
    redis.command("CLIENT", "KILL", "USER", "app");
    return redis::restoreSettings;
  }

  private static AutoCloseable changePassword(RedisServer redis) {
    redis.command("ACL", "SETUSER", "app", "resetpass", ">changed");
    redis.command("CLIENT", "KILL", "USER", "app");
    return () -> redis.command("ACL", "SETUSER", "app", ">secret");
  }

  private static AutoCloseable denyScripts(RedisServer redis) {
    redis.command("ACL", "SETUSER", "app", "-evalsha");
    return () -> redis.command("ACL", "SETUSER", "app", "+evalsha");
  }

  private Mono<Boolean> lock(String key) {
    return locker.tryWithLock(key, Mono.just(true));
  }

  private void awaitGrant() {
    await().atMost(LIMIT).until(() -> get(lock("key" + System.nanoTime()).onErrorReturn(false)));
  }

  private List<String> linesWith(String level, String pattern) {
    return log.lines(level).stream().filter(Pattern.compile(pattern).asPredicate()).toList();
  }

  /** Returns the warnings, or null if the store is down. */
  private List<String> health() {
    return get(
        store
            .health()
            .then(
                store
                    .warnings()
                    .startWith(((LockerHealth) locker).failedAcquisitions())
                    .collectList())
            .onErrorComplete(StoreFailure.class));
  }

  @ParameterizedTest
  @MethodSource("incidents")
  void causeIsLoggedOnceAndShownUntilLocksWorkAgain(Incident incident) throws Exception {
    awaitGrant();
    String cause = ".*(" + incident.cause() + ")";

    AutoCloseable fault = incident.fault().start(redis);
    try (fault) {
      for (int call = 0; call < 3; call++) {
        Mono<Boolean> attempt = lock("order:" + call);
        assertThatThrownBy(() -> get(attempt)).isInstanceOf(LockStoreException.class);
      }

      await().until(() -> !linesWith("WARN", cause).isEmpty());
      // The locker may see an error reply before the store finds that it cannot connect again.
      assertThat(linesWith("WARN", "available for locks" + cause)).hasSizeLessThan(2);
      assertThat(linesWith("WARN", "Acquisitions fail" + cause))
          .hasSizeLessThan(2)
          .noneMatch(line -> line.matches(".*(Could not connect|No reachable|WRONGPASS).*"));
      assertThat(health())
          .satisfiesAnyOf(
              down -> assertThat(down).isNull(),
              up -> assertThat(up).singleElement().asString().containsPattern(incident.cause()));
    }

    awaitGrant();
    assertThat(health()).isEmpty();
    await().until(() -> !linesWith("INFO", "Acquisitions work again").isEmpty());
    assertThat(log.lines("WARN")).noneMatch(line -> line.contains("secret"));
  }

  @Test
  void grantToWaiterOnFullServerDoesNotEndTheIncident() {
    Lock first = get(locker.acquire("hot", LockOptions.of(Duration.ofHours(1))));
    CompletableFuture<Lock> next =
        locker.acquire("hot", LockOptions.of(Duration.ofHours(1)).waitAtMost(LIMIT)).toFuture();
    awaitGrant();
    redis.configure("maxmemory", "1");
    assertThatThrownBy(() -> get(lock("other"))).isInstanceOf(LockStoreException.class);

    get(first.release());

    assertThat(next).succeedsWithin(LIMIT);
    assertThat(health()).singleElement().asString().contains("OOM");
    assertThat(linesWith("INFO", "work again")).isEmpty();
  }

  @Test
  void errorOfOneKeyIsLoggedButLeavesHealthAlone() {
    awaitGrant();
    redis.command("HSET", "cart", "item", "1");

    assertThatThrownBy(() -> get(lock("cart"))).isInstanceOf(LockStoreException.class);

    await().until(() -> !linesWith("WARN", "MISUSE.*cart").isEmpty());
    assertThat(health()).isEmpty();
  }
}
