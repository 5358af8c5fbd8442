// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import reactor.core.publisher.Mono;

/** Detects a server that may evict lock keys. Locks have a TTL, so every eviction policy can. */
final class EvictionCheck {

  private static final Pattern POLICY =
      Pattern.compile("(?m)^maxmemory_policy:((?:allkeys|volatile)-[\\w-]+)");
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private EvictionCheck() {}

  /**
   * Emits a warning if the server has an evicting policy, and nothing if it does not reveal its
   * policy. Fails if it cannot be asked. Reads {@code INFO}, because most managed services disable
   * {@code CONFIG}.
   */
  static Mono<String> warning(ReconnectingConnection server) {
    Mono<String> info =
        Commands.send(server, redis -> redis.info("memory"))
            .onErrorComplete(
                error -> error instanceof StoreFailure failure && !failure.isTransient());
    return withTimeout(Commands.whenReady(server))
        .then(withTimeout(info))
        .map(POLICY::matcher)
        .filter(Matcher::find)
        .map(
            policy ->
                "Redis has maxmemory-policy "
                    + policy.group(1)
                    + ": when it reaches maxmemory it can evict a held lock and grant it again. Set maxmemory-policy to noeviction");
  }

  private static <T> Mono<T> withTimeout(Mono<T> step) {
    return step.timeout(
        SharedTimer.delay(TIMEOUT), Mono.error(() -> ErrorMapping.timeout(TIMEOUT)));
  }
}
