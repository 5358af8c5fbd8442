// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.CommandProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A managed service answers the next script with an error that no version of Redis has. */
@ExtendWith(RedisExtension.class)
class UnknownReplyOnRedisTest {
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofMinutes(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  static Stream<LockOptions> lockTypes() {
    return Stream.of(OPTIONS, OPTIONS.fair(true), OPTIONS.shared(true), OPTIONS.permits(3));
  }

  @ParameterizedTest
  @MethodSource("lockTypes")
  void acquisitionAndReleaseSurvive(LockOptions options, RedisServer server) {
    AtomicBoolean failsNext = new AtomicBoolean(true);
    CommandProxy.Rule rule =
        command ->
            command.get(0).equals("EVALSHA") && failsNext.getAndSet(false)
                ? Optional.of("-ERR internal error, please retry")
                : Optional.empty();
    ReactiveLocker locker =
        lockers.on(lockers.closing(CommandProxy.before(server, () -> rule)).uri());

    Lock lock = get(locker.acquire("a", options));
    failsNext.set(true);

    assertThat(get(lock.release())).isTrue();
    assertThat(failsNext).isFalse();
    assertThat(server.commandAsLong("EXISTS", "a")).isZero();
  }
}
