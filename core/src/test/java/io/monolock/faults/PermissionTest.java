// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static io.monolock.store.StoreProblem.Reason.PERMISSION;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisURI;
import io.lettuce.core.protocol.ProtocolVersion;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Redis ACL users with limited permissions, and password rotation. */
@ExtendWith(RedisExtension.class)
class PermissionTest extends LockerUnderFault {

  private static final LockOptions WAITING = OPTIONS.waitAtMost(Duration.ofSeconds(30));

  private final RedisServer server;
  private final AtomicReference<String> password = new AtomicReference<>("secret");

  PermissionTest(RedisServer server) {
    this.server = server;
  }

  @AfterEach
  void deleteUser() {
    server.command("ACL", "DELUSER", "app");
  }

  private void allow(String... rules) {
    server.command(
        Stream.concat(Stream.of("ACL", "SETUSER", "app", "on", ">secret"), Stream.of(rules))
            .toArray(String[]::new));
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  private RedisURI uri() {
    return RedisURI.builder()
        .withHost(server.host())
        .withPort(server.port())
        .withAuthentication(
            () -> Mono.fromSupplier(() -> RedisCredentials.just("app", password.get())))
        .build();
  }

  private static void assertPermissionError(Mono<?> call, String text) {
    Duration taken =
        timed(
            () -> {
              LockStoreException refused = storeError(call);
              assertThat(refused.reason()).as(refused.toString()).isEqualTo(PERMISSION);
              assertThat(refused.isTransient()).isFalse();
              assertThat(refused.getMessage()).containsIgnoringCase(text);
            });
    assertThat(taken).isLessThan(Duration.ofSeconds(15));
  }

  @ParameterizedTest
  @ValueSource(strings = {"evalsha", "eval"})
  void forbiddenScriptCommandFailsImmediatelyAndIsNamed(String command) {
    allow("~*", "+@all", "-" + command);
    assertPermissionError(locker(uri()).acquire("lock:a", WAITING), command);
  }

  @ParameterizedTest
  @ValueSource(strings = {"EVALSHA", "EVAL"})
  void renamedScriptCommandFailsImmediately(String command) {
    try (RedisServer managed =
        RedisServer.builder().config("rename-command", command + " \"\"").start()) {
      ReactiveLocker locker = locker(managed.uri());
      assertPermissionError(locker.acquire("lock:a", WAITING), command);
      locker.close().block(LIMIT);
    }
  }

  private static String[] documentedRules() {
    try {
      String line =
          Files.readString(Path.of("../docs/operations.md"))
              .lines()
              .filter(text -> text.startsWith("ACL SETUSER app "))
              .findFirst()
              .orElseThrow();
      return line.substring(line.indexOf('~')).split(" ");
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @ParameterizedTest
  @EnumSource
  void documentedPermissionsAreSufficient(ProtocolVersion protocol) {
    allow(documentedRules());
    ReactiveLocker locker =
        locker(client(null, ClientOptions.builder().protocolVersion(protocol).build()), uri());
    LockOptions fenced = OPTIONS.fenced(true).metadata("host");
    List<String> keys = List.of("lock:a", "lock:b");

    Lock lock = locker.acquire(keys, fenced).block(LIMIT);
    assertThat(locker.tryAcquire("lock:b", OPTIONS).block(LIMIT)).isNull();
    lock.extend(Duration.ofSeconds(60)).block(LIMIT);
    assertThat(lock.ttl().block(LIMIT)).isPositive();
    assertThat(locker.inspect("lock:a").block(LIMIT).metadata()).contains("host");
    assertThat(locker.attach(keys, lock.token(), OPTIONS).block(LIMIT)).isNotNull();
    assertThat(releaseWithRetry(lock)).isTrue();
    Lock kept = locker.acquire("lock:a", fenced.holdAtLeast(OPTIONS.ttl())).block(LIMIT);
    assertThat(releaseWithRetry(kept)).isTrue();
    assertThat(locker.forceRelease("lock:a").block(LIMIT)).isTrue();
    assertPermissionError(locker.acquire("other", WAITING), "key");
  }

  @Test
  void forbiddenCommandInsideScriptFailsImmediately() {
    allow("~*", "+@all", "-set", "-pexpire", "-del");
    ReactiveLocker locker = locker(uri());
    assertPermissionError(locker.acquire("lock:a", WAITING), "script");
    assertPermissionError(locker.acquire(List.of("lock:a", "lock:b"), WAITING.fenced(true)), "");
    assertThat(server.commandAsLong("DBSIZE")).isZero();

    allow("+set");
    Lock lock = locker.acquire("lock:a", WAITING).block(LIMIT);
    assertPermissionError(lock.release(), "");
    assertThat(server.commandAsLong("PTTL", "lock:a")).isPositive();
  }

  private void rotatePassword(String secret) {
    server.command("ACL", "SETUSER", "app", "resetpass", ">" + secret);
    server.command("CLIENT", "KILL", "USER", "app");
  }

  private static void awaitPermissionError(ReactiveLocker locker) {
    // A call may first fail on the killed connection, or because Lettuce loses the refusal.
    await()
        .untilAsserted(
            () ->
                assertThat(storeError(locker.tryAcquire("lock:other", OPTIONS)).reason())
                    .isEqualTo(PERMISSION));
  }

  @Test
  @Tag("thorough")
  void heldLockSurvivesPasswordRotation() {
    allow("~*", "+@all");
    ReactiveLocker locker = locker(uri());
    Sinks.One<String> work = Sinks.one();
    CompletableFuture<String> held =
        locker
            .withLock("lock:held", OPTIONS.ttl(Duration.ofSeconds(5)), lock -> work.asMono())
            .toFuture();
    await().until(() -> exists(server, "lock:held"));

    rotatePassword("changed");
    awaitPermissionError(locker);
    await().during(Duration.ofMillis(1_500)).until(() -> !held.isDone());
    password.set("changed");

    // a connection attempt with the old password may still be in flight
    await()
        .ignoreExceptionsInstanceOf(LockStoreException.class)
        .until(() -> locker.acquire("lock:other", WAITING).block(LIMIT).isValid());
    await().during(Duration.ofSeconds(4)).until(() -> !held.isDone());
    work.tryEmitValue("done");
    assertThat(held).succeedsWithin(LIMIT).isEqualTo("done");
    assertThat(exists(server, "lock:held")).isFalse();
  }

  @Test
  @Tag("thorough")
  void stalePasswordCausesLossOnlyAtDeadline() {
    allow("~*", "+@all");
    ReactiveLocker locker = locker(uri());
    warmUp(locker);
    CompletableFuture<Object> held =
        locker
            .withLock("lock:held", OPTIONS.ttl(Duration.ofSeconds(3)), lock -> Mono.never())
            .toFuture();
    await().until(() -> exists(server, "lock:held"));
    rotatePassword("changed");
    awaitPermissionError(locker);

    await().during(Duration.ofMillis(500)).until(() -> !held.isDone());
    assertThatThrownBy(() -> held.get(5, TimeUnit.SECONDS))
        .cause()
        .isInstanceOfSatisfying(
            LockLostException.class,
            e -> assertThat(e.reason()).isEqualTo(LockLostException.Reason.REFUSED));
  }

  @Test
  void newlyRequiredPasswordCausesPermissionErrorAfterReconnect() {
    ReactiveLocker locker = locker(server.uri());
    warmUp(locker);
    server.configure("requirepass", "secret");
    server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
    awaitPermissionError(locker);

    server.configure("requirepass", "");
    assertThat(locker.acquire("lock:other", WAITING).block(LIMIT).isValid()).isTrue();
  }
}
