// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.ReactiveLocker;
import io.monolock.internal.Text;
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
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Bounded queries for the locks of all instances. */
final class StoredLocks {

  static final int DEFAULT_LIMIT = 100;
  static final int MAX_LIMIT = 1_000;
  private static final int MAX_HOLDERS = 100;
  private static final int MAX_METADATA_CHARS = 256;
  private static final Duration SCAN_TIMEOUT = Duration.ofSeconds(10);

  private static final String NOT_A_LOCK =
      "The key is blocked by application data, or by another client's lock without a TTL."
          + " Find out who wrote it. Use monolock.key-prefix to keep locks apart from data.";
  private static final String NOT_LISTED =
      "The key is blocked until it expires by another client's lock or by application data."
          + " If it is a busy lock that was released during this query, ask again.";
  private static final String NO_METADATA =
      "No holder is named. Without a key prefix such as monolock.key-prefix, a lock cannot be told"
          + " from application data. With one, this is another client's lock or application data.";
  private static final String NO_TTL =
      "The value looks like a lock but has no TTL, so it blocks the key until it is deleted."
          + " It is another client's lock or application data.";
  private static final String UNREADABLE =
      "The key is in use, but reading its holders failed or timed out.";

  private StoredLocks() {}

  static Mono<Listing> list(
      ReactiveLocker locker, String prefix, int limit, @Nullable String hintIfEmpty) {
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
              .map(lock -> StoredLock.of(lock, null))
              .take(limit + 1L)
              .take(SCAN_TIMEOUT)
              .collectSortedList(Comparator.comparing(StoredLock::key))
              .map(
                  found ->
                      new Listing(
                          found.stream().limit(limit).toList(),
                          found.size() > limit || !complete.get(),
                          found.isEmpty() ? hintIfEmpty : queueHint(found)));
        });
  }

  /** Describes whatever occupies a key, or is empty if the key is free. */
  static Mono<StoredLock> find(ReactiveLocker locker, String key) {
    return locker.inspect(key).flatMap(holder -> describe(locker, holder));
  }

  /**
   * Takes metadata only from {@code describe}, which omits values that are not recognizable as
   * locks.
   */
  private static Mono<StoredLock> describe(ReactiveLocker locker, Holder holder) {
    if (!holder.isLock()) {
      return Mono.just(StoredLock.unlisted(holder, "foreign", NOT_A_LOCK));
    }
    return locker
        .describe(holder.key())
        .map(lock -> StoredLock.of(lock, lock.queued().orElse(0) > 0 ? EndpointHints.QUEUED : null))
        .defaultIfEmpty(StoredLock.unlisted(holder, "unknown", NOT_LISTED))
        .onErrorReturn(StoredLock.unlisted(holder, "unknown", UNREADABLE));
  }

  private static @Nullable String queueHint(List<StoredLock> locks) {
    return locks.stream().anyMatch(lock -> lock.queued() != null && lock.queued() > 0)
        ? EndpointHints.QUEUED
        : null;
  }

  private static @Nullable Long millis(Optional<Duration> time) {
    return time.map(Duration::toMillis).orElse(null);
  }

  /** A listing is truncated if more locks exist than its limit allows, or if the scan timed out. */
  record Listing(List<StoredLock> locks, boolean truncated, @Nullable String hint)
      implements OperationResponseBody {}

  record StoredLock(
      String key,
      String mode,
      @Nullable Long remainingMillis,
      @Nullable Integer holderCount,
      List<StoredHolder> holders,
      @Nullable Integer queued,
      @Nullable String detail,
      @Nullable String hint)
      implements OperationResponseBody {

    static StoredLock of(LockInfo lock, @Nullable String hint) {
      return new StoredLock(
          lock.key(),
          lock.mode().name().toLowerCase(Locale.ROOT),
          millis(lock.remaining()),
          lock.holders().size(),
          lock.holders().stream().limit(MAX_HOLDERS).map(StoredHolder::of).toList(),
          lock.queued().isPresent() ? lock.queued().getAsInt() : null,
          detailOf(lock),
          hint);
    }

    private static @Nullable String detailOf(LockInfo lock) {
      if (lock.remaining().isEmpty()) {
        return NO_TTL;
      }
      boolean isUnnamed = lock.holders().stream().anyMatch(holder -> holder.metadata().isEmpty());
      return isUnnamed && lock.mode() == LockInfo.HoldMode.EXCLUSIVE ? NO_METADATA : null;
    }

    static StoredLock unlisted(Holder holder, String mode, String detail) {
      return new StoredLock(
          holder.key(), mode, millis(holder.remaining()), null, List.of(), null, detail, null);
    }
  }

  record StoredHolder(@Nullable String metadata, @Nullable Long remainingMillis) {

    static StoredHolder of(Holder holder) {
      return new StoredHolder(
          holder.metadata().map(text -> Text.shortened(text, MAX_METADATA_CHARS)).orElse(null),
          millis(holder.remaining()));
    }
  }
}
