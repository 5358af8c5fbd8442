// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.internal.Text;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import reactor.util.retry.Retry;

/**
 * Options for acquiring, holding and releasing a lock. Instances are immutable and reusable: each
 * setter returns a modified copy.
 *
 * <p>Durations are rounded up to whole milliseconds. Invalid values throw {@link
 * IllegalArgumentException}.
 */
public final class LockOptions {

  /** The value of {@link #permits(int)} that allows any number of holders, as for a shared lock. */
  public static final int UNLIMITED = Mode.UNLIMITED;

  /** The value of {@link #finishLimit()} for a body that may continue until it ends. */
  public static final Duration NO_LIMIT = ChronoUnit.FOREVER.getDuration();

  private static final int MOST_PERMITS = 1_000_000;
  private static final int MAX_WEIGHT = 10_000;
  private static final Duration SHORTEST_TTL = Duration.ofMillis(10);
  private static final Duration LONGEST = Duration.ofDays(365);
  private static final Duration DEFAULT_MAX_HOLD = Duration.ofHours(24);
  private static final Pattern TOKEN =
      Pattern.compile("[A-Za-z0-9_-]{" + LockStore.TOKEN_LENGTH + "}");
  private static final int MAX_METADATA_BYTES = 64 * 1_024;
  private static final Retry DEFAULT_RETRY =
      Retry.backoff(Long.MAX_VALUE, Duration.ofMillis(50))
          .maxBackoff(Duration.ofSeconds(1))
          .jitter(0.5);

  private final Duration ttl;
  private final Retry retry;
  private final Duration waitAtMost;
  private final Duration waitForStore;
  private final boolean autoRefresh;
  private final @Nullable Duration maxHold;
  private final boolean fenced;
  private final String metadata;
  private final @Nullable String token;
  private final Duration holdAtLeast;
  private final @Nullable Duration finishLimit;
  private final boolean isForScope;
  private final int permits;
  private final int weight;
  private final boolean fair;
  private final @Nullable Boolean holdUntilCommit;

  private LockOptions(Draft draft) {
    if (draft.retry == null) {
      throw new IllegalArgumentException("retry must be a Retry spec, was null");
    }
    this.ttl = duration("ttl", draft.ttl, SHORTEST_TTL);
    this.retry = draft.retry;
    this.waitAtMost = duration("waitAtMost", draft.waitAtMost, Duration.ZERO);
    this.waitForStore = duration("waitForStore", draft.waitForStore, Duration.ZERO);
    this.autoRefresh = draft.autoRefresh;
    this.maxHold = draft.maxHold;
    this.fenced = draft.fenced;
    this.metadata = draft.metadata;
    this.token = draft.token;
    this.holdAtLeast = duration("holdAtLeast", draft.holdAtLeast, Duration.ZERO);
    this.finishLimit = draft.finishLimit;
    this.isForScope = draft.isForScope;
    this.permits = checkedPermits(draft.permits);
    this.weight = checkedWeight(draft.weight);
    this.fair = draft.fair;
    this.holdUntilCommit = draft.holdUntilCommit;
  }

  private static int checkedPermits(int permits) {
    if (permits != UNLIMITED && (permits < 1 || permits > MOST_PERMITS)) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "permits must be between 1 and %,d, or UNLIMITED, was %,d",
              MOST_PERMITS,
              permits));
    }
    return permits;
  }

  private static int checkedWeight(int weight) {
    if (weight < 1 || weight > MAX_WEIGHT) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "weight must be between 1 and %,d, was %,d; for larger amounts, count in a coarser unit",
              MAX_WEIGHT,
              weight));
    }
    return weight;
  }

  /** Returns a validated copy with the change applied. */
  private LockOptions with(Consumer<Draft> change) {
    Draft draft = new Draft(this);
    change.accept(draft);
    return new LockOptions(draft);
  }

  /** Returns the value rounded up to whole milliseconds. */
  private static Duration duration(String name, @Nullable Duration value, Duration least) {
    if (value == null || value.compareTo(least) < 0 || value.compareTo(LONGEST) > 0) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "%s must be between %d ms and %d days, was %s",
              name,
              least.toMillis(),
              LONGEST.toDays(),
              value));
    }
    Duration whole = value.truncatedTo(ChronoUnit.MILLIS);
    return whole.equals(value) ? value : whole.plusMillis(1);
  }

  /** A token is a secret, so the message contains its length only. */
  private static String checkedToken(String token) {
    if (token == null || !TOKEN.matcher(token).matches()) {
      throw new IllegalArgumentException(
          "token must be exactly 22 characters of [A-Za-z0-9_-], was "
              + (token == null ? "null" : "of length " + token.length()));
    }
    return token;
  }

  private static String checkedMetadata(String metadata) {
    if (metadata == null) {
      throw new IllegalArgumentException("metadata was null; use an empty string for no metadata");
    }
    if (metadata.codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE)) {
      throw new IllegalArgumentException(
          "metadata must be valid Unicode, but has an unpaired surrogate: "
              + Text.shown(List.of(metadata)));
    }
    long bytes = metadata.codePoints().mapToLong(LockOptions::utf8Length).sum();
    if (bytes > MAX_METADATA_BYTES) {
      throw new IllegalArgumentException(
          String.format(
              Locale.ROOT,
              "metadata must not exceed %,d bytes of UTF-8, was %,d",
              MAX_METADATA_BYTES,
              bytes));
    }
    return metadata;
  }

  private static int utf8Length(int codePoint) {
    return codePoint < 0x80 ? 1 : codePoint < 0x800 ? 2 : codePoint < 0x10000 ? 3 : 4;
  }

  /**
   * Creates options with the given TTL and defaults for everything else.
   *
   * @param ttl the lease duration, 10 ms to 365 days
   * @return the options
   * @throws IllegalArgumentException if the TTL is out of range
   */
  public static LockOptions of(Duration ttl) {
    return new LockOptions(new Draft(ttl));
  }

  /**
   * Sets the lease duration: how long the lock lasts without a refresh. It also bounds how long a
   * crashed holder blocks other callers.
   *
   * @param ttl 10 ms to 365 days
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions ttl(Duration ttl) {
    return with(draft -> draft.ttl = ttl);
  }

  /**
   * Sets the retry spec, which spaces attempts and can end waiting before {@link
   * #waitAtMost(Duration)}. The default retries indefinitely with exponential backoff from 50 ms to
   * 1 second and a jitter factor of 0.5.
   *
   * <p>The spec receives a {@link LockNotAcquiredException} if the lock is busy, and a {@link
   * LockStoreException} for a transient store error. It applies only while a caller is querying the
   * store; a caller further back in the local wait queue is limited by {@code waitAtMost} alone.
   *
   * <p>The locker makes extra attempts that the spec does not count: after a wake-up notification,
   * when the holder's lease expires, and at least once a second while other callers are queued
   * behind this one or it has an entry in the store's queue. A spec without a delay gets a delay of
   * 1 ms. Delays that would run on {@code Schedulers.parallel()} use the locker's timer.
   *
   * @param retry the spec, shared by all acquisitions that use these options
   * @return a copy with this setting
   * @throws IllegalArgumentException if the spec is null
   */
  public LockOptions retry(Retry retry) {
    return with(draft -> draft.retry = retry);
  }

  /**
   * Sets the acquisition timeout, measured from subscription.
   *
   * @param limit 0 to 365 days; the default is 10 seconds, and zero makes a single attempt
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions waitAtMost(Duration limit) {
    return with(draft -> draft.waitAtMost = limit);
  }

  /**
   * Sets how long a single attempt waits for an answer from the store, so that a short outage does
   * not skip a scheduled job. Transient store errors are retried with the {@linkplain #retry(Retry)
   * retry spec}, and a busy lock or an {@linkplain LockStoreException#isLimitExceeded exceeded
   * limit} still ends the call at once. Acquisitions that wait for the lock are limited by {@link
   * #waitAtMost(Duration)} alone.
   *
   * <p>With {@link #holdAtLeast(Duration)}, the limit is at most half of that time and half of the
   * TTL. A later attempt could miss the key of an instance that has run the job.
   *
   * @param limit 0 to 365 days from subscription; the default is zero. Whatever the limit, an
   *     unanswered first attempt is sent once more.
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions waitForStore(Duration limit) {
    return with(draft -> draft.waitForStore = limit);
  }

  /**
   * Sets whether the lease is refreshed automatically while a body runs or {@link Lock#keepAlive}
   * is subscribed. Otherwise the lock expires after its TTL unless {@link Lock#extend(Duration)} is
   * called.
   *
   * @param on whether to refresh; the default is {@code true}
   * @return a copy with this setting
   */
  public LockOptions autoRefresh(boolean on) {
    return with(draft -> draft.autoRefresh = on);
  }

  /**
   * Limits how long a lock with {@link #autoRefresh(boolean)} is held, measured from the grant. A
   * limit below the TTL also shortens the {@linkplain #initialTtl() first lease} of a scope. A
   * manually managed lock may never be refreshed, so it gets its whole TTL.
   *
   * @param limit 10 ms to 365 days; by default, refreshes end after 24 hours
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions maxHold(Duration limit) {
    return with(draft -> draft.maxHold = duration("maxHold", limit, SHORTEST_TTL));
  }

  /**
   * Sets whether the lock gets a {@linkplain Lock#fencingToken() fencing token}. Redis then keeps
   * one auxiliary key per lock key for 24 hours.
   *
   * @param on whether to request a fencing token; the default is {@code false}
   * @return a copy with this setting
   */
  public LockOptions fenced(boolean on) {
    return with(draft -> draft.fenced = on);
  }

  /**
   * Sets text that is stored with the lock, such as the application and host name. {@link
   * ReactiveLocker#inspect} and {@link ReactiveLocker#list} show it, so do not include secrets.
   *
   * @param metadata up to 64 KiB in UTF-8; the default is empty
   * @return a copy with this setting
   * @throws IllegalArgumentException if the text is null, too long or contains an unpaired
   *     surrogate
   */
  public LockOptions metadata(String metadata) {
    return with(draft -> draft.metadata = checkedMetadata(metadata));
  }

  /**
   * Sets the owner token, for locks that outlive a process. By default each lease gets a random
   * token.
   *
   * <p>Acquiring with the same token re-enters the lock, even with additional keys or different
   * metadata. There is no hold count: any handle with the token releases the keys.
   *
   * <p>A cancelled acquisition releases its keys, unless the token already owned some of them; the
   * newly acquired keys are then left to expire. A release that is delayed in the network can also
   * release a later acquisition with the same token. Random tokens avoid both problems.
   *
   * @param token exactly 22 characters of {@code [A-Za-z0-9_-]}
   * @return a copy with this setting
   * @throws IllegalArgumentException if the token has another format
   */
  public LockOptions token(String token) {
    return with(draft -> draft.token = checkedToken(token));
  }

  /**
   * Sets the minimum time that the keys stay locked, measured from the grant. An earlier release
   * sets their TTL to the rest of this time instead of deleting them. Use it to keep a short
   * scheduled job from running again on an instance whose clock is behind.
   *
   * @param minimum 0 to 365 days; the default is zero
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions holdAtLeast(Duration minimum) {
    return with(draft -> draft.holdAtLeast = minimum);
  }

  /**
   * Sets whether a body runs to completion after its subscriber cancels. If enabled, the lock is
   * held until the body finishes, and a {@code Flux} body is drained with unbounded demand.
   * Otherwise the body is cancelled and the lock is released immediately. Losing the lock cancels
   * the body in both cases.
   *
   * <p>Put a {@code timeout} inside such a body. If it hangs, it otherwise keeps the lock until
   * {@link #maxHold(Duration)}.
   *
   * <p>While this option is unset, {@code withLock} cancels its body. The work of {@code
   * withLockFuture}, and of most {@code @Locked} methods, continues for up to one TTL.
   *
   * @param on whether to let the body finish
   * @return a copy with this setting
   */
  public LockOptions finishOnCancel(boolean on) {
    return with(draft -> draft.finishLimit = on ? NO_LIMIT : Duration.ZERO);
  }

  /**
   * Returns the options for an adapter that acquires a lock and keeps it refreshed, as {@code
   * withLock} does. They let {@link #maxHold(Duration)} shorten the first lease.
   *
   * @param options the caller's options
   * @return those options or a copy, to be passed on without further changes
   * @throws IllegalArgumentException if the argument is null
   */
  public static LockOptions forScope(LockOptions options) {
    return given(options).maxHold == null
        ? options
        : options.with(draft -> draft.isForScope = true);
  }

  /**
   * Returns the options for a future, whose work no cancellation stops. Enclosing scopes wait only
   * for work that has a limit, so the longest possible hold time stands in for none.
   */
  static LockOptions forFuture(LockOptions options) {
    Duration limit =
        given(options).finishOnCancel() ? LONGEST : options.finishLimit().orElse(options.ttl);
    return options.with(draft -> draft.finishLimit = limit);
  }

  private static LockOptions given(LockOptions options) {
    if (options == null) {
      throw new IllegalArgumentException("options must not be null");
    }
    return options;
  }

  /**
   * Selects a shared (read) lock, which any number of callers can hold concurrently. {@code
   * shared(true)} is equivalent to {@code permits(UNLIMITED)}, and {@code shared(false)} to {@code
   * permits(1)}.
   *
   * <p>Shared and exclusive locks on the same key exclude each other. A lock cannot be upgraded or
   * downgraded: requesting the other mode with the same owner token fails with a {@link
   * LockStoreException} with reason {@code MISUSE}. Release the lock, acquire it in the other mode
   * and read the protected state again.
   *
   * <p>A shared lock can be fenced only if it has a single key. See {@link Lock#fencingToken()}.
   *
   * @param on whether the lock is shared; the default is {@code false}
   * @return a copy with this setting
   */
  public LockOptions shared(boolean on) {
    return permits(on ? UNLIMITED : 1);
  }

  /**
   * Selects a semaphore that admits the given number of holders across all processes. Each
   * acquisition takes one permit, or its {@link #weight(int)}. A crashed holder's permit expires
   * after its TTL.
   *
   * <p>The limit is not stored with the lock: a permit is granted if the holders, including
   * readers, and the earlier permit waiters together are fewer than this caller's limit. While
   * callers use different limits, as in a rolling deploy, the largest one bounds the number of
   * holders. An exclusive lock on the same key excludes all permit holders. Permits cannot be
   * fenced.
   *
   * <p>With different limits, concurrency is often lower than that bound, because a caller with the
   * smaller limit holds up those behind it once it has waited for a second. Readers count against
   * the limit but do not observe it, so overlapping readers can starve a semaphore caller. An owner
   * token that already has a permit reenters even when all are taken. After a refusal, {@code
   * retryAfter()} is the time until the first permit expires.
   *
   * <p>A caller waits for earlier exclusive callers, and for earlier semaphore callers if the free
   * permits do not suffice for all. Those that fit together enter in any order.
   *
   * @param atMost 1 to 1,000,000, or {@link #UNLIMITED}; the default of 1 is an exclusive lock
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions permits(int atMost) {
    return with(draft -> draft.permits = atMost);
  }

  /**
   * Sets how many {@linkplain #permits(int) permits} an acquisition takes, for budgets such as
   * memory or batch size. They are granted, refreshed and released together. Later callers get only
   * the permits that earlier waiters do not need, so small callers cannot starve a large one.
   *
   * <p>Acquiring throws {@link IllegalArgumentException} if the weight exceeds the number of
   * permits, if the lock is shared, or if the store does not support weights. An owner token that
   * re-enters keeps its weight; asking for more fails with a {@link LockStoreException} with reason
   * {@code MISUSE}.
   *
   * <p>Each permit in use is one member of a sorted set. A weight of 1,000 keeps Redis busy for a
   * few milliseconds on every acquisition, refresh and release. A nested scope or {@code attach}
   * cannot raise the weight that is held.
   *
   * @param weight 1 to 10,000; the default is 1
   * @return a copy with this setting
   * @throws IllegalArgumentException if the value is out of range
   */
  public LockOptions weight(int weight) {
    return with(draft -> draft.weight = weight);
  }

  /**
   * Sets whether an exclusive lock is granted in FIFO order across processes. Otherwise each locker
   * serves its own callers in order, and processes take turns where the store allows it. Shared
   * locks and permits are always fair.
   *
   * <p>A caller that does not request fairness can overtake the queue. A crashed waiter is skipped
   * after about 3 seconds. Fairness costs up to one extra store call per handoff, and a quorum
   * store rejects it.
   *
   * <p>Callers are ordered by how long they have waited, so client clocks need not agree.
   *
   * <ul>
   *   <li>A waiter that was skipped but was only slow regains its position.
   *   <li>{@code tryAcquire} completes empty on a free key if another caller is next. {@code
   *       retryAfter()} on such a refusal is the time until that caller's entry expires.
   *   <li>Callers that their locker has not queued yet reserve none of their keys.
   *   <li>A multi-key waiter is queued on each of its keys and holds up later callers even on a
   *       free one. If you hold one of those keys and then request another, both of you wait until
   *       {@code waitAtMost} expires. Acquire the keys together.
   * </ul>
   *
   * @param on whether the lock is fair; the default is {@code false}
   * @return a copy with this setting
   */
  public LockOptions fair(boolean on) {
    return with(draft -> draft.fair = on);
  }

  /**
   * Says whether the lock protects the data of the Spring transaction in which it is taken. Only
   * the Spring Boot starter reads this option.
   *
   * <p>Unless it is {@code false}, {@code withLock} of the starter's {@code BlockingLocker} keeps
   * the lock until the commit, and any other lock that ends before a writable transaction prevents
   * that commit. Set {@code false} if the lock guards something else, such as a printer.
   *
   * @param on whether the lock must last until the commit; the default is the property {@code
   *     monolock.hold-until-commit}
   * @return a copy with this setting
   */
  public LockOptions holdUntilCommit(boolean on) {
    return with(draft -> draft.holdUntilCommit = on);
  }

  /**
   * Returns the lease duration.
   *
   * @return the value of {@link #ttl(Duration)}
   */
  public Duration ttl() {
    return ttl;
  }

  /**
   * Returns the duration of the first lease. {@linkplain #forScope For a scope}, if {@link
   * #maxHold(Duration)} is set and {@link #autoRefresh(boolean)} is on, it ends at that limit or at
   * {@link #holdAtLeast(Duration)}, whichever is later.
   *
   * @return the TTL, or less
   */
  public Duration initialTtl() {
    if (maxHold == null || !autoRefresh || !isForScope) {
      return ttl;
    }
    Duration limit = maxHold.compareTo(holdAtLeast) < 0 ? holdAtLeast : maxHold;
    return limit.compareTo(ttl) < 0 ? limit : ttl;
  }

  /**
   * Returns the retry spec.
   *
   * @return the value of {@link #retry(Retry)}
   */
  public Retry retry() {
    return retry;
  }

  /**
   * Returns the acquisition timeout.
   *
   * @return the timeout, or zero for a single attempt
   */
  public Duration waitAtMost() {
    return waitAtMost;
  }

  /**
   * Returns how long a single attempt waits for the store.
   *
   * @return the value of {@link #waitForStore(Duration)}
   */
  public Duration waitForStore() {
    return waitForStore;
  }

  /**
   * Returns whether the lease is refreshed automatically.
   *
   * @return the value of {@link #autoRefresh(boolean)}
   */
  public boolean autoRefresh() {
    return autoRefresh;
  }

  /**
   * Returns the maximum hold time.
   *
   * @return the value of {@link #maxHold(Duration)}
   */
  public Duration maxHold() {
    return maxHold == null ? DEFAULT_MAX_HOLD : maxHold;
  }

  /**
   * Returns whether the lock gets a fencing token.
   *
   * @return the value of {@link #fenced(boolean)}
   */
  public boolean fenced() {
    return fenced;
  }

  /**
   * Returns the text stored with the lock.
   *
   * @return the metadata, or an empty string
   */
  public String metadata() {
    return metadata;
  }

  /**
   * Returns the caller-supplied owner token.
   *
   * @return the token, or empty if the locker generates one
   */
  public Optional<String> token() {
    return Optional.ofNullable(token);
  }

  /**
   * Returns the minimum hold time.
   *
   * @return the value of {@link #holdAtLeast(Duration)}
   */
  public Duration holdAtLeast() {
    return holdAtLeast;
  }

  /**
   * Returns whether a body runs to completion after cancellation.
   *
   * @return the value of {@link #finishOnCancel(boolean)}, or {@code false} if it is unset
   */
  public boolean finishOnCancel() {
    return NO_LIMIT.equals(finishLimit);
  }

  /**
   * Returns for how long a body may continue after a cancellation.
   *
   * @return {@link #NO_LIMIT} or zero if {@link #finishOnCancel(boolean)} is set, and otherwise
   *     empty; {@code withLockFuture} passes on options with a limit of its own
   */
  public Optional<Duration> finishLimit() {
    return Optional.ofNullable(finishLimit);
  }

  /**
   * Returns whether the lock is shared.
   *
   * @return whether {@link #permits()} is {@link #UNLIMITED}
   */
  public boolean shared() {
    return permits == UNLIMITED;
  }

  /**
   * Returns the maximum number of concurrent holders.
   *
   * @return 1 for an exclusive lock, {@link #UNLIMITED} for a shared one
   */
  public int permits() {
    return permits;
  }

  /**
   * Returns how many permits an acquisition takes.
   *
   * @return the value of {@link #weight(int)}
   */
  public int weight() {
    return weight;
  }

  /**
   * Returns whether an exclusive lock is granted in FIFO order across processes.
   *
   * @return the value of {@link #fair(boolean)}
   */
  public boolean fair() {
    return fair;
  }

  /**
   * Returns whether the lock must last until its caller's transaction commits.
   *
   * @return the value of {@link #holdUntilCommit(boolean)}, or empty if it is not set
   */
  public Optional<Boolean> holdUntilCommit() {
    return Optional.ofNullable(holdUntilCommit);
  }

  @Override
  public String toString() {
    return "LockOptions[ttl=%s, waitAtMost=%s, autoRefresh=%s, maxHold=%s, fenced=%s, metadata=%s, token=%s, holdAtLeast=%s, finishOnCancel=%s, permits=%s, weight=%s, fair=%s, waitForStore=%s, holdUntilCommit=%s]"
        .formatted(
            ttl,
            waitAtMost,
            autoRefresh,
            maxHold(),
            fenced,
            Text.escaped(metadata),
            token == null ? "new" : token.substring(0, 4) + "...",
            holdAtLeast,
            finishOnCancel(),
            shared() ? "unlimited" : permits,
            weight,
            fair,
            waitForStore,
            holdUntilCommit == null ? "unset" : holdUntilCommit);
  }

  /**
   * A mutable copy of the options, validated by the constructor. Text is validated when it is set.
   */
  private static final class Draft {
    Duration ttl;
    Retry retry = DEFAULT_RETRY;
    Duration waitAtMost = Duration.ofSeconds(10);
    Duration waitForStore = Duration.ZERO;
    boolean autoRefresh = true;
    @Nullable Duration maxHold;
    boolean fenced;
    String metadata = "";
    @Nullable String token;
    Duration holdAtLeast = Duration.ZERO;
    @Nullable Duration finishLimit;
    boolean isForScope;
    int permits = 1;
    int weight = 1;
    boolean fair;
    @Nullable Boolean holdUntilCommit;

    Draft(Duration ttl) {
      this.ttl = ttl;
    }

    Draft(LockOptions from) {
      this.ttl = from.ttl;
      this.retry = from.retry;
      this.waitAtMost = from.waitAtMost;
      this.waitForStore = from.waitForStore;
      this.autoRefresh = from.autoRefresh;
      this.maxHold = from.maxHold;
      this.fenced = from.fenced;
      this.metadata = from.metadata;
      this.token = from.token;
      this.holdAtLeast = from.holdAtLeast;
      this.finishLimit = from.finishLimit;
      this.isForScope = from.isForScope;
      this.permits = from.permits;
      this.weight = from.weight;
      this.fair = from.fair;
      this.holdUntilCommit = from.holdUntilCommit;
    }
  }
}
