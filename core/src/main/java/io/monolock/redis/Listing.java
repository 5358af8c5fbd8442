// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lettuce.core.KeyScanArgs;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.monolock.redis.command.Inspection;
import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Topology;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Lists held locks by scanning each primary, one page at a time as the subscriber requests them.
 */
final class Listing {

  private static final int PAGE_SIZE = 500;
  private static final int CONCURRENT_KEYS = 16;

  /**
   * Limits each step, because a caller cannot tell a dead connection from a scan without matches.
   */
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(10);

  private static final Pattern GLOB_CHARACTER = Pattern.compile("[*?\\[\\]\\\\]");

  private final Topology topology;
  private final Inspection inspection;
  private final String keyPrefix;

  Listing(Topology topology, Inspection inspection, String keyPrefix) {
    this.topology = topology;
    this.inspection = inspection;
    this.keyPrefix = keyPrefix;
  }

  Flux<LockInfo> list(String prefix) {
    String start = keyPrefix + Objects.requireNonNull(prefix, "prefix must not be null");
    if (start.isEmpty()) {
      throw new IllegalArgumentException(
          "prefix must not be empty unless the store has a key prefix, because application data"
              + " could be listed; pass the text that the lock keys start with, or set keyPrefix");
    }
    String pattern = GLOB_CHARACTER.matcher(start).replaceAll("\\\\$0") + "*";
    ScanArgs args =
        KeyScanArgs.Builder.type("string").match(pattern.getBytes(UTF_8)).limit(PAGE_SIZE);
    return limited(topology.primaries().collectList())
        .flatMapIterable(primaries -> primaries)
        .concatMap(primary -> scan(primary, args))
        .filter(name -> name.startsWith(start))
        .map(name -> name.substring(keyPrefix.length()))
        .filter(Listing::isValidKey)
        // Only the first failure is signalled; Reactor would log the concurrent ones as
        // dropped.
        .flatMap(
            key -> limited(describe(key)).materialize().filter(signal -> !signal.isOnComplete()),
            CONCURRENT_KEYS)
        .dematerialize();
  }

  Mono<LockInfo> describe(String key) {
    Mono<LockInfo> lock = inspection.describe(key);
    return keyPrefix.isEmpty() ? lock.map(Listing::withoutMetadata) : lock;
  }

  /** Among application data, what looks like metadata can be the rest of a secret value. */
  private static LockInfo withoutMetadata(LockInfo lock) {
    List<Holder> holders =
        lock.holders().stream()
            .map(
                holder ->
                    new Holder(holder.key(), Optional.empty(), holder.remaining(), holder.isLock()))
            .toList();
    return new LockInfo(lock.key(), lock.mode(), lock.remaining(), holders, lock.queued());
  }

  private Flux<String> scan(ReconnectingConnection primary, ScanArgs args) {
    Function<ScanCursor, Mono<KeyScanCursor<String>>> next =
        cursor -> limited(Commands.send(primary, redis -> redis.scan(cursor, args)));
    Mono<KeyScanCursor<String>> first = next.apply(ScanCursor.INITIAL);
    return first
        .expand(page -> page.isFinished() ? Mono.empty() : next.apply(page))
        .concatMapIterable(KeyScanCursor::getKeys, 1);
  }

  private <T> Mono<T> limited(Mono<T> step) {
    return Commands.withTimeout(STEP_TIMEOUT, step, topology::onTimeout);
  }

  private static boolean isValidKey(String key) {
    try {
      LockKeys unused = LockKeys.of(key);
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }
}
