// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import static java.util.Comparator.naturalOrder;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.Incarnation;
import io.monolock.store.LockInfo;
import io.monolock.store.LockInfo.HoldMode;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.QuorumMember;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreHealth;
import io.monolock.store.StoreProblem;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink.OverflowStrategy;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * A {@link LockStore} in the memory of this JVM, for tests and single-process applications. Store
 * instances do not share keys.
 *
 * <p>Each call runs atomically on the subscribing thread and signals on that thread; cancellation
 * has no effect. An expired key is free immediately. Its memory is reclaimed by the time the number
 * of keys has doubled.
 *
 * <p>Fencing tokens come from one counter per store, so they increase across all keys. The counter
 * is never lower than the clock's time in microseconds, so tokens also increase across restarts
 * unless the clock moves backward.
 */
public final class InMemoryLockStore implements LockStore {

  private static final int FIRST_SWEEP = 1_024;
  private static final Duration LONG_AGO = Duration.ofDays(10_000);

  private static final AtomicLong CREATED = new AtomicLong();

  private final Scheduler clock;
  private final String name = "memory " + CREATED.incrementAndGet();
  private volatile boolean isMember;

  // everything below is guarded by this, which is never held while a subscriber is signalled
  private final Map<String, Entry> entries = new HashMap<>();
  private final Map<String, Shares> shared = new HashMap<>();
  final Queues queues = new Queues();
  final Waiters waiters;
  private final Set<String> changedKeys = new LinkedHashSet<>();
  private final Set<Runnable> toWake = new LinkedHashSet<>();
  private int sweepAt = FIRST_SWEEP;
  private long lastFencingToken;
  private long incarnationStart;
  private boolean closed;

  private InMemoryLockStore(Scheduler clock) {
    this.clock = clock;
    this.incarnationStart = clock.now(TimeUnit.NANOSECONDS);
    this.waiters = new Waiters(clock, this::expired);
  }

  /**
   * Creates an empty store that measures TTLs with {@link Schedulers#parallel()}: the monotonic
   * system clock, or virtual time if it is enabled.
   *
   * @return a new store
   */
  public static InMemoryLockStore create() {
    return create(Schedulers.parallel());
  }

  /**
   * Creates an empty store with the given clock.
   *
   * @param clock measures TTLs through {@code now(NANOSECONDS)} and wakes waiters when a key
   *     expires
   * @return a new store
   */
  public static InMemoryLockStore create(Scheduler clock) {
    return new InMemoryLockStore(Objects.requireNonNull(clock, "clock must not be null"));
  }

  /**
   * Frees every key at once, for example between tests. This includes keys that {@code holdAtLeast}
   * keeps locked. Waiters proceed, and a running holder loses its lock at its next refresh. Fencing
   * tokens keep increasing.
   */
  public void clear() {
    List<Runnable> woken;
    synchronized (this) {
      List.copyOf(entries.keySet()).forEach(this::remove);
      List.copyOf(shared.keySet()).forEach(this::remove);
      woken = takeWoken(clock.now(TimeUnit.NANOSECONDS));
    }
    woken.forEach(Runnable::run);
  }

  @Override
  public LockStore in(Mode mode) {
    if (mode.permits() > 1) {
      return new SharedInMemory(this, mode.permits(), 1);
    }
    return mode.fair() ? new FairInMemory(this) : this;
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return atomically(now -> take(request, now));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return atomically(
        now ->
            holdsAll(request.keys(), request.token(), now)
                && replaceAll(request.keys(), now, e -> e.expiringAfter(now, request.ttl())));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return atomically(now -> release(request.keys(), request.token(), request.keepFor(), now));
  }

  boolean release(LockKeys keys, String token, Duration keepFor, long now) {
    return holdsAll(keys, token, now) && free(keys, keepFor, now);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return atomically(
        now -> {
          if (!holdsAll(keys, token, now)) {
            return Duration.ZERO;
          }
          return entriesOf(keys, now).map(e -> e.remaining(now)).min(naturalOrder()).orElseThrow();
        });
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    return atomically(
        now ->
            release(next.keys(), from, Duration.ZERO, now)
                ? new Transfer(true, take(next, now))
                : new Transfer(false, acquire(next)));
  }

  /**
   * {@inheritDoc}
   *
   * <p>Each store acts as a separate server that started when the store was created.
   */
  @Override
  public QuorumMember becomeMember() {
    isMember = true;
    return new Member();
  }

  private final class Member implements QuorumMember {
    @Override
    public Mono<Void> declareNew() {
      return atomically(now -> incarnationStart = now - LONG_AGO.toNanos()).then();
    }

    @Override
    public Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
      return atomically(
          now -> {
            if (!holdsAll(keys, token, now)) {
              return false;
            }
            lastFencingToken = Math.max(lastFencingToken, number);
            return replaceAll(keys, now, e -> e.withFencingToken(Math.max(e.fencingToken, number)));
          });
    }
  }

  private Incarnation incarnation(long now) {
    return new Incarnation(name, Duration.ofNanos(now - incarnationStart));
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return holders(key).next();
  }

  @Override
  public Flux<Holder> holders(String key) {
    return atomically(now -> holders(key, now)).flatMapIterable(all -> all);
  }

  private List<Holder> holders(String key, long now) {
    Shares shares = shares(key, now);
    if (shares != null) {
      return shares.longestFirst(now).stream()
          .limit(MOST_HOLDERS)
          .map(one -> new Holder(key, Optional.of(one.getKey()), Optional.of(one.getValue())))
          .toList();
    }
    return entriesOf(LockKeys.of(key), now)
        .map(e -> new Holder(key, Optional.of(e.metadata), Optional.of(e.remaining(now))))
        .toList();
  }

  /**
   * {@inheritDoc}
   *
   * <p>This store has no key prefix, so it rejects an empty prefix as a Redis store would.
   */
  @Override
  public Flux<LockInfo> list(String prefix) {
    if (Objects.requireNonNull(prefix, "prefix must not be null").isEmpty()) {
      throw new IllegalArgumentException(
          "prefix must not be empty; pass the text that the lock keys start with, such as order:"
              + " (to free all locks, call InMemoryLockStore.clear())");
    }
    return atomically(
            now ->
                Stream.concat(entries.keySet().stream(), shared.keySet().stream())
                    .filter(key -> key.startsWith(prefix))
                    .distinct()
                    .toList())
        .flatMapIterable(keys -> keys)
        .concatMap(this::describe);
  }

  @Override
  public Mono<LockInfo> describe(String key) {
    return atomically(now -> describe(key, now)).flatMap(Mono::justOrEmpty);
  }

  private Optional<LockInfo> describe(String key, long now) {
    List<Holder> holders = holders(key, now);
    HoldMode mode = shares(key, now) == null ? HoldMode.EXCLUSIVE : HoldMode.SHARED;
    OptionalInt queued = OptionalInt.of(queues.length(key, now));
    return holders.stream()
        .findFirst()
        .map(last -> new LockInfo(key, mode, last.remaining(), holders, queued));
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return atomically(
        now -> {
          boolean held = live(key, now) != null || shares(key, now) != null;
          remove(key);
          return held;
        });
  }

  /**
   * {@inheritDoc}
   *
   * <p>A release emits on the releasing thread, and an expiry on a thread of the clock.
   */
  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, @Nullable String token) {
    return Flux.create(
        sink -> {
          Runnable waiter = () -> sink.next(keys);
          await(keys, token, waiter);
          waiter.run();
          sink.onDispose(() -> leave(keys, token, waiter));
        },
        OverflowStrategy.LATEST);
  }

  private synchronized void await(LockKeys keys, @Nullable String token, Runnable waiter) {
    long now = clock.now(TimeUnit.NANOSECONDS);
    waiters.add(keys, token, waiter);
    for (String key : keys.asList()) {
      boolean unused = isWatched(key, now);
    }
  }

  /** Returns whether the key is held, and if so sets the timer that wakes its waiters on expiry. */
  private boolean isWatched(String key, long now) {
    Entry entry = live(key, now);
    Shares shares = shares(key, now);
    if (entry != null) {
      waiters.expireAfter(key, entry.expiry - now);
    } else if (shares != null) {
      waiters.expireAfter(key, shares.last(now).toNanos());
    }
    return entry != null || shares != null;
  }

  private synchronized void leave(LockKeys keys, @Nullable String token, Runnable waiter) {
    waiters.remove(keys, token, waiter);
  }

  /**
   * Wakes the waiters of a key whose timer has fired, or arms the timer again if the key was
   * extended.
   */
  private void expired(String key) {
    List<Runnable> woken;
    synchronized (this) {
      long now = clock.now(TimeUnit.NANOSECONDS);
      if (isWatched(key, now)) {
        return;
      }
      wake(key);
      woken = takeWoken(now);
    }
    woken.forEach(Runnable::run);
  }

  @Override
  public Mono<StoreHealth> health() {
    return atomically(now -> new StoreHealth("memory", Optional.of(true)));
  }

  @Override
  public Mono<Void> close() {
    return Mono.fromRunnable(
        () -> {
          synchronized (this) {
            closed = true;
            entries.clear();
            shared.clear();
          }
        });
  }

  /** Returns the number of keys and queues in memory, including expired ones. */
  synchronized int size() {
    return entries.size() + shared.size() + queues.size();
  }

  /** Returns the number of keys that have waiters. */
  synchronized int awaitedKeys() {
    return waiters.size();
  }

  /** Runs one step of the store with the current time, and then wakes the waiters of freed keys. */
  <T> Mono<T> atomically(LongFunction<T> step) {
    return Mono.fromCallable(
        () -> {
          T result;
          List<Runnable> woken;
          synchronized (this) {
            if (closed) {
              throw new StoreFailure(
                  StoreProblem.Reason.UNAVAILABLE, false, "the store is closed", null);
            }
            long now = clock.now(TimeUnit.NANOSECONDS);
            result = step.apply(now);
            woken = takeWoken(now);
          }
          woken.forEach(Runnable::run);
          return result;
        });
  }

  /** Returns the subscribers for which the changes of this step may have made room. */
  private List<Runnable> takeWoken(long now) {
    for (String key : changedKeys) {
      if (live(key, now) == null) {
        queues
            .wake(key, holderCount(key, now), now)
            .forEach(token -> toWake.addAll(waiters.of(key, token)));
        waiters.collectUnqueued(key, toWake);
      }
    }
    changedKeys.clear();
    List<Runnable> woken = List.copyOf(toWake);
    toWake.clear();
    return woken;
  }

  Grant take(AcquireRequest request, long now) {
    LockKeys keys = request.keys();
    String token = request.token();
    String metadata = request.metadata();
    keys.asList().forEach(key -> waiters.setQueued(key, token, false));
    Stream<Duration> exclusive =
        entriesOf(keys, now).filter(e -> !e.token.equals(token)).map(e -> e.remaining(now));
    List<Shares> shares =
        shared.isEmpty()
            ? List.of()
            : keys.asList().stream().flatMap(key -> Stream.ofNullable(shares(key, now))).toList();
    if (shares.stream().anyMatch(one -> one.has(token))) {
      throw modeConflict("it holds one of " + keys + " in shared mode");
    }
    Optional<Duration> othersTtl =
        Stream.concat(exclusive, shares.stream().map(one -> one.last(now))).max(naturalOrder());
    if (othersTtl.isPresent()) {
      return new Grant.Busy(othersTtl, 0, !shares.isEmpty());
    }
    boolean fresh = entriesOf(keys, now).findAny().isEmpty();
    OptionalLong fencingToken =
        request.fenced()
            ? OptionalLong.of(fencingTokenFor(keys, token, now))
            : OptionalLong.empty();
    for (String key : keys.asList()) {
      Entry before = live(key, now);
      Entry own = before == null ? new Entry(token, metadata, 0, now) : before.with(metadata);
      put(
          key,
          own.withFencingToken(fencingToken.orElse(own.fencingToken))
              .expiringAfter(now, request.ttl()),
          now);
    }
    return granted(fresh, fencingToken, now);
  }

  Grant granted(boolean fresh, OptionalLong fencingToken, long now) {
    sweep(now);
    return new Grant.Granted(
        fresh, fencingToken, isMember ? Optional.of(incarnation(now)) : Optional.empty());
  }

  // For the views of other modes

  /** Returns the failure for a token that already holds a key in the other mode. */
  static StoreFailure modeConflict(String what) {
    return new StoreFailure(
        StoreProblem.Reason.MISUSE,
        false,
        "A token cannot hold a key in both exclusive and shared mode; release the lock before"
            + " acquiring it in the other mode ("
            + what
            + ")",
        null);
  }

  /** Returns the key's readers or permit holders, or null if it has none. */
  @Nullable Shares shares(String key, long now) {
    Shares shares = shared.get(key);
    if (shares != null && shares.isExpired(now)) {
      shared.remove(key);
      return null;
    }
    return shares;
  }

  int holderCount(String key, long now) {
    Shares shares = shares(key, now);
    return shares == null ? 0 : shares.count();
  }

  /** Returns the key's readers or permit holders, creating an empty set if necessary. */
  Shares sharesToJoin(String key, long now) {
    Shares shares = shares(key, now);
    return shares != null ? shares : shared.computeIfAbsent(key, any -> new Shares());
  }

  /** Updates the expiry timer after the shared holders or their TTLs have changed. */
  void onSharesChanged(String key, long now) {
    Shares shares = shares(key, now);
    if (shares != null) {
      waiters.expireAfter(key, shares.last(now).toNanos());
    }
  }

  /** Wakes the waiters for which the key has room at the end of this step. */
  void wake(String key) {
    changedKeys.add(key);
  }

  /** Removes the entry of a token that was served or has stopped waiting. */
  void leaveQueue(String key, String token) {
    if (queues.leave(key, token)) {
      if (waiters.of(key, token).size() > 1) {
        toWake.addAll(waiters.of(key, token)); // They shared the entry, and may now reenter.
      }
      wake(key);
    }
    waiters.setQueued(key, token, false);
  }

  boolean isHeldExclusively(String key, String token, long now) {
    Entry entry = live(key, now);
    return entry != null && entry.token.equals(token);
  }

  /** Returns the remaining TTL of an exclusive holder, or zero if there is none. */
  Duration exclusiveTtl(String key, long now) {
    Entry entry = live(key, now);
    return entry == null ? Duration.ZERO : entry.remaining(now);
  }

  long nextFencingToken() {
    long micros = TimeUnit.MILLISECONDS.toMicros(clock.now(TimeUnit.MILLISECONDS));
    lastFencingToken = Math.max(lastFencingToken + 1, micros);
    return lastFencingToken;
  }

  /** Returns the same fencing token for a repeated acquisition, and otherwise a new one. */
  private long fencingTokenFor(LockKeys keys, String token, long now) {
    if (holdsAll(keys, token, now)) {
      long[] fencingTokens =
          entriesOf(keys, now).mapToLong(e -> e.fencingToken).distinct().toArray();
      if (fencingTokens.length == 1 && fencingTokens[0] > 0) {
        return fencingTokens[0];
      }
    }
    return nextFencingToken();
  }

  private boolean free(LockKeys keys, Duration keepFor, long now) {
    if (!keepFor.isZero()) {
      return replaceAll(keys, now, e -> e.expiringAt(now + keepFor.toNanos()));
    }
    keys.asList().forEach(this::remove);
    return true;
  }

  private boolean holdsAll(LockKeys keys, String token, long now) {
    return entriesOf(keys, now).filter(e -> e.token.equals(token)).count() == keys.size();
  }

  private boolean replaceAll(LockKeys keys, long now, UnaryOperator<Entry> change) {
    for (String key : keys.asList()) {
      Entry entry = entries.get(key);
      if (entry != null) {
        put(key, change.apply(entry), now);
      }
    }
    return true;
  }

  private void put(String key, Entry entry, long now) {
    entries.put(key, entry);
    waiters.expireAfter(key, entry.expiry - now);
  }

  private void remove(String key) {
    entries.remove(key);
    shared.remove(key);
    wake(key);
  }

  private Stream<Entry> entriesOf(LockKeys keys, long now) {
    return keys.asList().stream().map(key -> live(key, now)).filter(Objects::nonNull);
  }

  private @Nullable Entry live(String key, long now) {
    Entry entry = entries.get(key);
    return entry == null || entry.isExpired(now) ? null : entry;
  }

  /**
   * Drops expired keys whenever the number of keys has doubled, so that the cost per acquisition is
   * constant.
   */
  private void sweep(long now) {
    if (entries.size() + shared.size() >= sweepAt) {
      entries.values().removeIf(entry -> entry.isExpired(now));
      shared.values().removeIf(shares -> shares.isExpired(now));
      queues.sweep(now);
      sweepAt = Math.max(FIRST_SWEEP, 2 * (entries.size() + shared.size()));
    }
  }

  /**
   * The exclusive holder of a key.
   *
   * @param fencingToken 0 if the lock is not fenced
   * @param expiry in nanoseconds of the clock, which may overflow
   */
  private record Entry(String token, String metadata, long fencingToken, long expiry) {

    Entry with(String newMetadata) {
      return new Entry(token, newMetadata, fencingToken, expiry);
    }

    Entry withFencingToken(long newFencingToken) {
      return new Entry(token, metadata, newFencingToken, expiry);
    }

    Entry expiringAt(long newExpiry) {
      return new Entry(token, metadata, fencingToken, newExpiry);
    }

    /** Returns an entry that expires after the TTL, unless this one expires later. */
    Entry expiringAfter(long now, Duration ttl) {
      return expiringAt(now + Math.max(expiry - now, ttl.toNanos()));
    }

    boolean isExpired(long now) {
      return expiry - now <= 0;
    }

    Duration remaining(long now) {
      return Duration.ofNanos(expiry - now);
    }
  }
}
