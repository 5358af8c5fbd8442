// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockLostException.Reason;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The handle that a caller gets: a {@link LeaseTurn} as a {@link Lock}. It sends nothing; whatever
 * it asks for is sent by the lease, and only as long as it has not ended.
 */
final class HeldLock extends LeaseTurn implements Lock {

  private final OptionalLong fencingToken;

  /** Who owns it until it is delivered; null then. */
  private volatile @Nullable Caller caller;

  /** What runs its body; without one it is released when the locker closes. */
  volatile @Nullable Scope<?> scope;

  /** Whether it was delivered before it ended. */
  private volatile boolean isOpen;

  private volatile @Nullable Release release;
  private @Nullable String shownToken; // guarded by the lease

  HeldLock(
      Lease lease,
      LockKeys keys,
      Caller caller,
      OptionalLong fencingToken,
      long askedAt,
      long deadline) {
    super(lease, keys, caller, askedAt, deadline);
    this.fencingToken = fencingToken;
    this.caller = caller;
  }

  /** The handle is about to be delivered: it watches its deadline. */
  void open() {
    synchronized (lease) {
      isOpen = ended == null;
    }
    caller = null;
    if (!isOpen) { // another handle of its token was released meanwhile
      locker().observer.lost(id, keys, Reason.RELEASED);
    }
    if (!options.holdAtLeast().isZero()) {
      lease.holdUntil(Nanos.after(grantedAt, options.holdAtLeast()));
    }
    watchDeadline();
    if (locker().leases.isClosed()) {
      beginRelease();
    }
  }

  /** The locker is closing; {@code now} says that a body with finishOnCancel has to end, too. */
  void close(boolean now) {
    Caller caller = this.caller;
    Scope<?> scope = this.scope;
    if (caller != null) {
      caller.close();
    } else if (scope != null) {
      scope.close(now);
    } else {
      beginRelease();
    }
  }

  /** Whether it was released itself, not with another handle of its token. */
  boolean isReleased() {
    Release release = this.release;
    return release != null && release.handle() != null;
  }

  // the end by release

  /** Ends the handle and frees the keys in the background; harmless when repeated. */
  void beginRelease() {
    release(false).begin();
  }

  /**
   * The same, and whether the keys were ours. It is heard before the next caller gets them, so that
   * callers who take turns stand in line again by the time of the next release.
   *
   * @param limit how long to wait for the outcome
   */
  Mono<Boolean> release(Duration limit) {
    return new DirectMono<>(
        subscriber -> {
          Release release = release(false);
          try {
            release.tell(subscriber, limit);
          } finally {
            release.begin();
          }
        });
  }

  /** Ends the handle; its release is still to begin. */
  private Release release(boolean isSilent) {
    Release release;
    List<HeldLock> ended;
    synchronized (lease) {
      isUsed = true;
      if (this.release != null) {
        return this.release;
      }
      boolean isTrusted = locker().now() < deadline();
      boolean wasHeld = end(Reason.RELEASED) && isTrusted;
      boolean isTokenKnown = !lease.isOurs || shownToken != null; // and may be in use again
      do {
        Lease present = isTokenKnown ? locker().leases.present(lease) : lease;
        release = new Release(present, keys, this, isSilent, wasHeld);
        ended = present.begin(release, lease);
      } while (ended == null);
      this.release = release;
    }
    notifyEnded();
    for (HeldLock other : ended) {
      if (other.isOpen) {
        locker().observer.lost(other.id, other.keys, Reason.RELEASED);
      }
      other.notifyEnded();
    }
    return release;
  }

  /** Another handle of the token releases the keys; called under the monitor of the lease. */
  void endWithAnother() {
    boolean unused = end(Reason.RELEASED);
    release = Release.needless(lease, this);
  }

  /** The caller does not take the lock: what no other one needs of it is freed. */
  void abandon(boolean isReported) {
    if (isReported) {
      locker().observer.abandoned(id, keys);
    }
    if (lease.isOurs) {
      release(true).begin();
    } else {
      giveUp();
    }
  }

  /** Nothing is released for the sake of this handle. */
  void giveUp() {
    if (end(Reason.RELEASED)) {
      lease.tidy();
    }
  }

  void released(boolean wasOurs, long begunAt) {
    locker().observer.released(id, keys, begunAt - grantedAt, wasOurs);
  }

  Optional<LockActivity> activity() {
    Caller caller = this.caller;
    return caller != null ? caller.activity() : Optional.of(shown());
  }

  LockActivity shown() {
    Duration age = Duration.ofNanos(locker().now() - grantedAt);
    LockActivity.State state =
        release == null ? LockActivity.State.HELD : LockActivity.State.RELEASING;
    return new LockActivity(id, keys(), state, age, remaining(), mode());
  }

  // the API

  @Override
  public String token() {
    synchronized (lease) {
      if (shownToken == null) {
        if (ended == null && lease.isOurs) {
          lease.neverPassOn();
          locker().leases.tokenIsKnown(lease);
        }
        shownToken = ended == null || !lease.isOurs ? lease.token : locker().nextToken();
      }
      return shownToken;
    }
  }

  @Override
  public OptionalLong fencingToken() {
    return fencingToken;
  }

  @Override
  public Mono<Duration> ttl() {
    Supplier<Mono<Duration>> left =
        () -> loss() != null ? Mono.just(Duration.ZERO) : lease.store.remaining(keys, lease.token);
    return locker().ask(keys, "ask for the ttl of", StoreProblem.Reason.TIMEOUT, left);
  }

  @Override
  public Mono<Void> extend(Duration ttl) {
    return ExtendSubscription.of(this, keys, ttl);
  }

  @Override
  public Mono<Void> extend(Collection<String> keys, Duration ttl) {
    return ExtendSubscription.of(this, LockKeys.of(keys), ttl);
  }

  @Override
  public Mono<Boolean> release() {
    return release(locker().commandTimeout);
  }

  @Override
  public <T> Mono<T> keepAlive() {
    return new DirectMono<>(subscriber -> new GuardedSubscriber<T>(this, null, subscriber).start());
  }

  @Override
  public <T> Mono<T> whileHeld(Mono<T> body) {
    return Scope.value(Lock.super.whileHeld(body));
  }

  @Override
  public <T> Flux<T> whileHeldMany(Publisher<T> body) {
    Objects.requireNonNull(body, "body");
    return new DirectFlux<>(
        subscriber -> new GuardedSubscriber<>(this, any -> body, subscriber).start());
  }

  @Override
  public String toString() {
    return "Lock[keys=%s, token=%s, remaining=%s]"
        .formatted(LockKeys.shown(keys()), lease.token.substring(0, 4) + "...", remaining());
  }

  public <T> Mono<T> releaseAfter(Mono<T> body) {
    Objects.requireNonNull(body, "body");
    return Scope.one(Mono.just(this), lock -> body);
  }
}
