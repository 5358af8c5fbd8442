// SPDX-License-Identifier: Apache-2.0
package io.monolock.customstore;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.LockStoreContract;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Compiles and runs the examples of docs/contributing/custom-store.md. */
class Snippets {

  @Test
  void lockerRunsOnCustomStore() {
    ReactiveLocker locker = ReactiveLocker.create(new MapLockStore());

    Mono<Boolean> second = locker.tryAcquire("order:42").hasElement();

    assertThat(locker.withLock("order:42", second).block()).isFalse();
    assertThat(second.block()).isTrue();
    locker.close().block();
  }

  @Nested
  class MapLockStoreTest implements LockStoreContract {
    private final LockStore store = new MapLockStore();

    @Override
    public LockStore store() {
      return store;
    }
  }
}

final class MapLockStore implements LockStore {
  private static final class Row {
    String token;
    String metadata;
    long expiresAt;
    long fence;
  }

  private final Map<String, Row> table = new HashMap<>();
  private final long startNanos = System.nanoTime();
  private long now;
  private long lastFence;
  private boolean closed;

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    LockKeys keys = request.keys();
    String token = request.token();
    return transaction(
        () -> {
          Optional<Duration> conflict =
              rows(keys)
                  .filter(row -> !row.token.equals(token))
                  .map(this::ttl)
                  .max(Duration::compareTo);
          if (conflict.isPresent()) {
            return new Grant.Busy(conflict);
          }
          boolean fresh = rows(keys).findAny().isEmpty();
          // A repeated acquisition must get the same fencing token.
          long[] fences = rows(keys).mapToLong(row -> row.fence).distinct().toArray();
          long fence = owns(keys, token) && fences.length == 1 ? fences[0] : ++lastFence;
          for (String key : keys.asList()) {
            Row row = table.computeIfAbsent(key, absent -> new Row());
            row.token = token;
            row.metadata = request.metadata();
            row.fence = fence;
            extendRow(row, request.ttl());
          }
          return new Grant.Granted(
              fresh, request.fenced() ? OptionalLong.of(fence) : OptionalLong.empty());
        });
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return ifOwner(request.keys(), request.token(), row -> extendRow(row, request.ttl()));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    long keepFor = request.keepFor().toMillis();
    return ifOwner(request.keys(), request.token(), row -> row.expiresAt = now + keepFor);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return transaction(
        () ->
            owns(keys, token)
                ? rows(keys).map(this::ttl).min(Duration::compareTo).orElseThrow()
                : Duration.ZERO);
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return transaction(
        () -> {
          Row row = table.get(key);
          return row == null
              ? null
              : new Holder(key, Optional.of(row.metadata), Optional.of(ttl(row)));
        });
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return transaction(() -> table.remove(key) != null);
  }

  @Override
  public Mono<Void> close() {
    return transaction(() -> closed = true).onErrorComplete(StoreFailure.class).then();
  }

  /** Runs an operation atomically on each subscription, after deleting expired rows. */
  private <T> Mono<T> transaction(Supplier<T> operation) {
    return Mono.fromSupplier(
        () -> {
          synchronized (table) {
            if (closed) {
              throw new StoreFailure(Reason.UNAVAILABLE, false, "The store is closed", null);
            }
            now = (System.nanoTime() - startNanos) / 1_000_000;
            table.values().removeIf(row -> row.expiresAt <= now);
            return operation.get();
          }
        });
  }

  private Mono<Boolean> ifOwner(LockKeys keys, String token, Consumer<Row> update) {
    return transaction(
        () -> {
          boolean owner = owns(keys, token);
          if (owner) {
            rows(keys).forEach(update);
          }
          return owner;
        });
  }

  private boolean owns(LockKeys keys, String token) {
    return rows(keys).filter(row -> row.token.equals(token)).count() == keys.size();
  }

  private Stream<Row> rows(LockKeys keys) {
    return keys.asList().stream().filter(table::containsKey).map(table::get);
  }

  private void extendRow(Row row, Duration ttl) {
    row.expiresAt = Math.max(row.expiresAt, now + ttl.toMillis());
  }

  private Duration ttl(Row row) {
    return Duration.ofMillis(row.expiresAt - now);
  }
}
