// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.ReactiveLocker;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.actuate.endpoint.OperationResponseBody;
import org.springframework.util.StringUtils;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Bounded queries for the locks of all instances. */
final class StoredLocks {

  static final int DEFAULT_LIMIT = 100;
  static final int MAX_LIMIT = 1_000;
  private static final int MAX_HOLDERS = 100;
  private static final int MAX_METADATA_CHARS = 256;
  private static final Duration SCAN_TIMEOUT = Duration.ofSeconds(10);

  private StoredLocks() {}

  static Mono<Listing> list(ReactiveLocker locker, String prefix, int limit) {
    if (limit < 1 || limit > MAX_LIMIT) {
      throw new IllegalArgumentException(
          "limit must be between 1 and " + MAX_LIMIT + ", was " + limit);
    }
    Flux<LockInfo> scan = locker.list(prefix);
    return Mono.defer(
        () -> {
          AtomicBoolean complete = new AtomicBoolean();
          return scan.doOnComplete(() -> complete.set(true))
              .distinct(LockInfo::key)
              .map(StoredLock::of)
              .take(limit + 1L)
              .take(SCAN_TIMEOUT)
              .collectSortedList(Comparator.comparing(StoredLock::key))
              .map(
                  found ->
                      new Listing(
                          found.stream().limit(limit).toList(),
                          found.size() > limit || !complete.get()));
        });
  }

  /**
   * Describes one key, or is empty if it is not locked. Metadata is taken only from the listing,
   * which leaves out values that are not recognizable as locks.
   */
  static Mono<StoredLock> find(ReactiveLocker locker, String key) {
    return locker
        .inspect(key)
        .filter(Holder::isLock)
        .flatMap(
            holder ->
                locker
                    .list(key)
                    .filter(lock -> lock.key().equals(key))
                    .take(SCAN_TIMEOUT)
                    .next()
                    .map(StoredLock::of)
                    // The store may be unable to list, for example without the SCAN permission.
                    .onErrorComplete()
                    .defaultIfEmpty(
                        new StoredLock(
                            key, "unknown", millis(holder.remaining()), null, List.of(), null)));
  }

  private static @Nullable Long millis(Optional<Duration> time) {
    return time.map(Duration::toMillis).orElse(null);
  }

  /** A listing is truncated if it reached its limit or the scan timed out. */
  record Listing(List<StoredLock> locks, boolean truncated) implements OperationResponseBody {}

  record StoredLock(
      String key,
      String mode,
      @Nullable Long remainingMillis,
      @Nullable Integer holderCount,
      List<StoredHolder> holders,
      @Nullable Integer queued)
      implements OperationResponseBody {

    static StoredLock of(LockInfo lock) {
      return new StoredLock(
          lock.key(),
          lock.mode().name().toLowerCase(Locale.ROOT),
          millis(lock.remaining()),
          lock.holders().size(),
          lock.holders().stream().limit(MAX_HOLDERS).map(StoredHolder::of).toList(),
          lock.queued().isPresent() ? lock.queued().getAsInt() : null);
    }
  }

  record StoredHolder(@Nullable String metadata, @Nullable Long remainingMillis) {

    static StoredHolder of(Holder holder) {
      return new StoredHolder(
          holder
              .metadata()
              .map(text -> StringUtils.truncate(text, MAX_METADATA_CHARS))
              .orElse(null),
          millis(holder.remaining()));
    }
  }
}
