// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.LoginBackoff;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CommandProxy;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** A connection stays open, but its login no longer works. */
class ReauthenticationTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());
  private final AtomicReference<String> user = new AtomicReference<>("blue");

  @BeforeEach
  void createUsers() {
    Stream.of("blue", "green")
        .forEach(
            name -> server.command("ACL", "SETUSER", name, "on", ">secret", "~lock:*", "+@all"));
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  private RedisLockStore store(String address) {
    RedisURI uri = RedisURI.create(address);
    uri.setCredentialsProvider(
        RedisCredentialsProvider.from(() -> RedisCredentials.just(user.get(), "secret")));
    return RedisLockStore.create(lockers.client(), uri);
  }

  @Test
  void callsAndHealthChecksSurviveProxyThatDropsLogin() {
    AtomicInteger restarts = new AtomicInteger();
    CommandProxy proxy =
        lockers.closing(
            CommandProxy.before(
                server,
                () -> {
                  int openedAfter = restarts.get();
                  return command ->
                      openedAfter == restarts.get()
                          ? Optional.empty()
                          : Optional.of("-NOAUTH Authentication required.");
                }));
    RedisLockStore store = store(proxy.uri());
    Lock lock = get(lockers.over(store).acquire("lock:a", OPTIONS));

    restarts.incrementAndGet();
    assertThat(get(lock.release())).isTrue();
    restarts.incrementAndGet();
    assertThat(get(store.health())).isNotNull();
  }

  @ParameterizedTest
  @ValueSource(strings = {"-@all", "resetkeys", "-@write"})
  void callsSurviveARotationToAnotherUser(String revocation) {
    Lock lock = get(lockers.over(store(server.uri())).acquire("lock:a", OPTIONS));

    user.set("green");
    server.command("ACL", "SETUSER", "blue", "off", revocation);

    // A script that was denied halfway is not sent again automatically.
    assertThat(get(lock.ttl().retry(revocation.equals("-@write") ? 1 : 0))).isPositive();
    assertThat(get(lock.release())).isTrue();
  }

  @Test
  void revokedUserFailsWithoutWaiting() {
    ReactiveLocker locker = lockers.over(store(server.uri()));
    get(locker.withLock("lock:a", OPTIONS, Mono.empty()));

    server.command("ACL", "SETUSER", "blue", "off", "-@all");

    assertDenied(locker.acquire("lock:a", OPTIONS.waitAtMost(Duration.ofHours(1))));
  }

  @Test
  void deniedKeyKeepsTheConnectionOfAFixedUser() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    ReactiveLocker locker = lockers.on(proxy.uri().replace("//", "//blue:secret@"));

    assertDenied(locker.acquire("forbidden", OPTIONS));

    assertThat(get(locker.acquire("lock:a", OPTIONS)).isValid()).isTrue();
    assertThat(proxy.accepted()).isOne();
  }

  @Test
  void reconnectsBackOffAndRecover() {
    LoginBackoff policy = new LoginBackoff();
    long second = Duration.ofSeconds(1).toNanos();
    List<Long> pauses = new ArrayList<>();
    List<Integer> reconnects = new ArrayList<>();

    for (int time = 0; time < 100; time++) {
      policy.onRejected(time * second);
      pauses.add(policy.pause(time * second));
      if (policy.reconnectsAfterDenial(time * second)) {
        reconnects.add(time);
      }
    }

    assertThat(pauses).isSorted().startsWith(0L).endsWith(second);
    assertThat(reconnects).containsExactly(0, 1, 2, 4, 8, 16, 32, 62, 92);
    assertThat(policy.pause(200 * second)).isZero();
  }

  private static void assertDenied(Mono<?> call) {
    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(call))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(Reason.PERMISSION));
  }
}
