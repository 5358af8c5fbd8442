// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.command.ScriptTransport;
import io.monolock.redis.support.ScriptRequest.ReplyType;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

class ParkingSuspensionTest {

  private static final GrantScripts FAIR =
      GrantScripts.load("acquire_fair", "acquire_fair", ReplyType.LIST);

  private long now;
  private final ParkedAttempts attempts =
      new ParkedAttempts(
          new ScriptSender(unreachable(), new KeyNames("", false)), () -> now, () -> true);

  private static ScriptTransport unreachable() {
    StoreFailure failure = new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "test", null);
    return (ScriptTransport)
        Proxy.newProxyInstance(
            ScriptTransport.class.getClassLoader(),
            new Class<?>[] {ScriptTransport.class},
            (proxy, method, args) ->
                method.getName().equals("runParked") ? Mono.error(failure) : false);
  }

  private int secondsSuspendedAfterFailure() {
    String[] names = {"a"};
    attempts
        .park(LockKeys.of("a"), "t".repeat(22), 1, FAIR, names, FAIR.acquire().args())
        .onErrorComplete(StoreFailure.class)
        .block();
    int seconds = 0;
    for (; !attempts.isAvailable(); seconds++) {
      now += Duration.ofSeconds(1).toNanos();
    }
    return seconds;
  }

  @Test
  void suspensionDoublesUpToAMinuteWhileFailuresContinue() {
    assertThat(Stream.generate(this::secondsSuspendedAfterFailure).limit(8))
        .containsExactly(1, 2, 4, 8, 16, 32, 60, 60);
  }
}
