// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.ExtendRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * The state of one token on one member. It sends all of the token's writes to that member.
 *
 * <h2>Order</h2>
 *
 * <p>A call is sent once the previous one has been answered, has failed or was abandoned. A release
 * therefore frees whatever an earlier acquisition is granted, however late, and even if the quorum
 * did not need that grant. A queued call is dropped when it times out, so an extension behind an
 * unanswered acquisition can lose a lock with a short TTL on this member.
 *
 * <h2>Cleanup</h2>
 *
 * <p>A release stays pending until the member confirms it, rejects it permanently, or the keys
 * expire. {@link ReleaseRetries} schedules its retries. Meanwhile the member gets no other call for
 * these keys, because the leftovers of an unsuccessful attempt must not count for a later one. The
 * same applies while a release whose response was lost may still take effect.
 *
 * <p>An acquisition whose response was lost may take effect later, too. Its keys are therefore
 * released again after a second, half the TTL and the full TTL, unless the token is in use then.
 *
 * <p>Once a majority has confirmed a release that detaches keys, no further release of them is
 * sent, because it would shorten the receiver's lease. A member that has yet to keep them gets an
 * extension instead.
 */
final class MemberLease {

  private static final Duration FIRST_CLEANUP_DELAY = Duration.ofSeconds(1);

  final Member member;
  final LockStore store;
  private final QuorumLease lease;

  // all guarded by this
  private final Deque<Waiting> waiting =
      new ArrayDeque<>(1); // small, as there is one per token and member
  private final Map<LockKeys, PendingRelease> pendingReleases = new LinkedHashMap<>();
  private @Nullable MemberCall<?> inFlight;
  private int scheduledCleanups; // for acquisitions in doubt
  private long lateReleaseUntil; // a release in doubt may take effect until then

  private record Waiting(LockKeys keys, MemberCall<?> call) {}

  MemberLease(Member member, QuorumLease lease) {
    this.member = member;
    this.store = lease.registry.storeOf(member);
    this.lease = lease;
    this.lateReleaseUntil = member.settings.now();
  }

  /**
   * Sends a call after the earlier ones.
   *
   * @param ttl the TTL of the keys that the call acquires, or zero if it acquires none
   */
  <A> MemberCall<A> ask(
      LockKeys keys, Duration ttl, Function<MemberLease, Mono<A>> request, ContextView context) {
    MemberCall<A> call = MemberCall.begin(member, () -> request.apply(this), context);
    synchronized (this) {
      waiting.add(new Waiting(keys, call));
    }
    call.whenOver(
        () -> {
          if (!ttl.isZero() && call.isInDoubt()) {
            scheduleCleanups(keys, ttl, context);
          }
          ended(call);
        });
    next();
    return call;
  }

  /** Releases keys, or lets them expire after {@code keepFor}. */
  MemberCall<Boolean> release(LockKeys keys, Duration keepFor, ContextView context) {
    MemberCall<Boolean> call = addRelease(keys, keepFor, context);
    next();
    return call;
  }

  private synchronized MemberCall<Boolean> addRelease(
      LockKeys keys, Duration keepFor, ContextView context) {
    PendingRelease release = new PendingRelease(keys, keepFor, member.settings.now());
    pendingReleases.put(keys, release);
    waiting.removeIf(call -> call.keys.overlaps(keys)); // Their timeouts end them.
    return begin(release, context);
  }

  private MemberCall<Boolean> begin(PendingRelease release, ContextView context) {
    MemberCall<Boolean> call = MemberCall.begin(member, () -> send(release), context);
    release.onCallBegun(call);
    call.whenOver(() -> released(release, call));
    return call;
  }

  private Mono<Boolean> send(PendingRelease release) {
    Duration keepFor = release.keepFor(member.settings.now());
    Mono<Boolean> extended =
        release
            .keys
            .filter(key -> lease.isDetached(key) && !keepFor.isZero())
            .map(keys -> store.extend(new ExtendRequest(keys, lease.token, keepFor)))
            .orElse(Mono.just(true));
    return release
        .keys
        .filter(key -> !lease.isDetached(key))
        .map(
            keys ->
                store
                    .release(new ReleaseRequest(keys, lease.token, keepFor))
                    .delayUntil(owned -> extended))
        .orElse(extended);
  }

  private void next() {
    lease.calls.execute(this::sendNext);
  }

  private void sendNext() {
    List<MemberCall<?>> refused = new ArrayList<>(0);
    MemberCall<?> call;
    synchronized (this) {
      if (inFlight != null) {
        return;
      }
      call = dueRelease();
      while (call == null && !waiting.isEmpty()) {
        Waiting first = waiting.remove();
        if (mayBeFreed(first.keys)) {
          refused.add(first.call);
        } else if (!first.call.isOver()) {
          call = first.call;
        }
      }
      inFlight = call;
    }
    refused.forEach(one -> one.drop("has not confirmed an earlier release yet"));
    if (call == null) {
      lease.registry.settle(lease);
    } else {
      call.send();
    }
  }

  /** Returns whether a release of some of the keys may still take effect. */
  private boolean mayBeFreed(LockKeys keys) {
    return lateReleaseUntil - member.settings.now() > 0
        || pendingReleases.keySet().stream().anyMatch(keys::overlaps);
  }

  private @Nullable MemberCall<?> dueRelease() {
    for (PendingRelease release : pendingReleases.values()) {
      MemberCall<Boolean> call = release.call();
      if (release.isDue() && call != null) {
        return call.isOver() ? begin(release, call.context) : call;
      }
    }
    return null;
  }

  private void ended(MemberCall<?> call) {
    synchronized (this) {
      if (call.equals(inFlight)) {
        inFlight = null;
      }
    }
    next();
  }

  private void released(PendingRelease release, MemberCall<Boolean> call) {
    synchronized (this) {
      if (!release.onCallEnded(call)) {
        pendingReleases.remove(release.keys, release);
      }
      if (release.wasInDoubt()) {
        lateReleaseUntil =
            Math.max(lateReleaseUntil, release.mayArriveUntil(member.settings.now()));
      }
    }
    if (call.isSent()) {
      member.retries.answered(this, call.failure() != null);
    }
    ended(call);
  }

  private synchronized void scheduleCleanups(LockKeys keys, Duration ttl, ContextView context) {
    Duration half = ttl.dividedBy(2);
    List<Duration> delays =
        List.of(half.compareTo(FIRST_CLEANUP_DELAY) < 0 ? half : FIRST_CLEANUP_DELAY, half, ttl);
    scheduledCleanups += delays.size();
    delays.forEach(delay -> member.settings.after(delay, () -> releaseLate(keys, context)));
  }

  /** Releases the keys that a delayed acquisition may have taken. */
  private void releaseLate(LockKeys keys, ContextView context) {
    synchronized (this) {
      scheduledCleanups--;
      if (!lease.isBusy()
          && !lease.isHolding(keys)
          && !pendingReleases.containsKey(keys)
          && !lease.quorum.isClosed()) {
        var unused = addRelease(keys, Duration.ZERO, context);
      }
    }
    next();
  }

  /** Drops expired releases and sends the others again. Returns whether any is still pending. */
  boolean retryReleases() {
    synchronized (this) {
      long now = member.settings.now();
      long largestTtl = member.settings.largestTtl().toNanos();
      pendingReleases
          .values()
          .removeIf(release -> lease.quorum.isClosed() || release.age(now) >= largestTtl);
      pendingReleases.values().forEach(PendingRelease::makeDue);
    }
    next();
    return pendingReleaseCount() > 0;
  }

  /** Completes when the pending releases have been answered or have timed out. */
  synchronized Mono<Void> released() {
    return Mono.when(
        pendingReleases.values().stream()
            .flatMap(release -> Stream.ofNullable(release.call()))
            .map(MemberCall::outcome)
            .toList());
  }

  /** Leaves the keys of all pending releases to expire. */
  synchronized void abandonReleases() {
    pendingReleases.clear();
  }

  synchronized int pendingReleaseCount() {
    return pendingReleases.size();
  }

  /** Returns whether an acquisition whose response was lost may have taken keys, or still may. */
  synchronized boolean isInDoubt() {
    return scheduledCleanups > 0;
  }

  /** Returns whether a retry or a cleanup may still release the keys. */
  synchronized boolean mayRelease(LockKeys keys) {
    return isInDoubt() || pendingReleases.keySet().stream().anyMatch(keys::overlaps);
  }

  /** Returns whether no call is in flight, queued or able to take effect later. */
  synchronized boolean isIdle() {
    return inFlight == null
        && waiting.isEmpty()
        && pendingReleases.isEmpty()
        && scheduledCleanups == 0
        && lateReleaseUntil - member.settings.now() <= 0;
  }
}
