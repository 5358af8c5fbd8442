// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/**
 * The state of one token in the quorum: a {@link MemberLease} for each member. Its attempts run in
 * sequence, so that the rollback of one cannot release the grants of the next.
 */
final class QuorumLease {

  final String token;
  final Quorum quorum;
  final QuorumLeases registry;
  private final List<MemberLease> leases;

  /** Sends the queued calls of the token. */
  final Steps calls = new Steps();

  /** The keys that the token is known to hold, with their latest expiry. */
  private final Map<LockKeys, Long> held = new ConcurrentHashMap<>();

  /** The keys that another process may have extended, each with the keys of its release. */
  private final Map<String, LockKeys> detached = new ConcurrentHashMap<>();

  /** The actions of {@link #unlessReleased} that have not run yet. */
  private final Map<LockKeys, Disposable> delayed = new ConcurrentHashMap<>();

  private final AtomicReference<Mono<?>> lastAttempt = new AtomicReference<>(Mono.empty());
  private final Steps attempts = new Steps();
  private final AtomicInteger running = new AtomicInteger();

  QuorumLease(String token, QuorumLeases registry) {
    this.token = token;
    this.registry = registry;
    this.quorum = registry.quorum;
    this.leases = quorum.members.stream().map(member -> new MemberLease(member, this)).toList();
  }

  MemberLease at(Member member) {
    return leases.get(member.number - 1);
  }

  /** Calls {@link MemberLease#ask} for all members. */
  <A> Broadcast<A> ask(LockKeys keys, Duration ttl, Function<MemberLease, Mono<A>> request) {
    return new Broadcast<>(
        quorum, (member, context) -> at(member).ask(keys, ttl, request, context));
  }

  /** Runs an attempt after the earlier ones. It runs to its end even if the subscriber cancels. */
  <T> Mono<T> inOrder(Supplier<Mono<T>> attempt) {
    return Mono.deferContextual(
        context -> {
          Sinks.One<T> answer = Sinks.one();
          QuorumLease lease = enter();
          Mono<T> run = Mono.defer(attempt).doFinally(any -> lease.leave()).contextWrite(context);
          Runnable begin = () -> run.subscribe(answer::tryEmitValue, answer::tryEmitError);
          lastAttempt
              .getAndSet(answer.asMono().onErrorComplete())
              .subscribe(null, null, () -> attempts.execute(begin));
          return answer.asMono();
        });
  }

  /** Releases the keys, or lets them expire. Emits whether a majority had them. */
  Mono<Boolean> release(ReleaseRequest request) {
    LockKeys keys = request.keys();
    return Mono.defer(
        () -> {
          takeBack(keys);
          return releaseWithParts(keys, request.keepFor(), request.detaches())
              .doOnNext(
                  released -> {
                    if (released && request.detaches()) {
                      detached.values().removeIf(this::isDoneWith);
                      keys.asList().forEach(key -> detached.put(key, keys));
                    }
                  });
        });
  }

  private boolean isDoneWith(LockKeys keys) {
    return !held.containsKey(keys) && leases.stream().noneMatch(at -> at.mayRelease(keys));
  }

  boolean isDetached(String key) {
    return detached.containsKey(key);
  }

  /** Records that a caller in this process acquires or releases the keys. */
  void takeBack(LockKeys keys) {
    keys.asList().forEach(detached::remove);
  }

  private Mono<Boolean> releaseWithParts(LockKeys keys, Duration keepFor, boolean detaches) {
    List<LockKeys> parts = parts(keys);
    held.keySet().removeIf(keys::overlaps);
    delayed.forEach(
        (some, action) -> {
          if (keys.overlaps(some) && delayed.remove(some, action)) {
            action.dispose();
          }
        });
    if (!keepFor.isZero()) {
      holds(keys, keepFor);
    }
    Broadcast<Boolean> broadcast =
        new Broadcast<>(quorum, (member, context) -> at(member).release(keys, keepFor, context));
    return broadcast
        .isTrue()
        .delayUntil(released -> released && detaches ? awaitSlow(broadcast, keepFor) : Mono.empty())
        .delayUntil(
            released ->
                Flux.fromIterable(released ? parts : List.<LockKeys>of())
                    .flatMap(part -> releaseWithParts(part, keepFor, detaches))
                    .onErrorComplete());
  }

  /**
   * No release is sent for detached keys, so a slow member would keep the keys for their TTL. Most
   * of the time that the keys are kept must be left for the receiver.
   */
  private Mono<Void> awaitSlow(Broadcast<Boolean> release, Duration keepFor) {
    Duration limit =
        Collections.min(List.of(quorum.settings.memberTimeout(), keepFor.dividedBy(4)));
    return release.queuedCalls().or(quorum.settings.delay(limit));
  }

  /** Runs an action after a delay, unless the keys are released first or have such an action. */
  void unlessReleased(LockKeys keys, Duration delay, Runnable action) {
    Disposable.Swap timer = Disposables.swap();
    if (delayed.putIfAbsent(keys, timer) == null) {
      timer.update(
          quorum.settings.after(
              delay,
              () -> {
                if (delayed.remove(keys, timer)) {
                  action.run();
                }
              }));
    }
  }

  /** Returns the held subsets of the keys, which a member may have without the rest. */
  private List<LockKeys> parts(LockKeys keys) {
    return held.keySet().stream()
        .filter(part -> part.size() < keys.size() && keys.asSet().containsAll(part.asSet()))
        .toList();
  }

  /** Records the start of a store call. */
  QuorumLease enter() {
    running.incrementAndGet();
    return this;
  }

  void leave() {
    running.decrementAndGet();
    registry.settle(this);
  }

  /** Records that the token holds the keys, or is extending them. */
  void holds(LockKeys keys, Duration ttl) {
    // Neither an acquisition nor an extension shortens a TTL.
    held.merge(keys, quorum.settings.now() + ttl.toNanos(), Math::max);
  }

  /** Records that no majority has the keys any more. */
  void lost(LockKeys keys) {
    held.remove(keys);
  }

  /**
   * Returns whether some of the keys are held, so that an unsuccessful attempt must not roll back.
   */
  boolean isHolding(LockKeys keys) {
    removeExpired();
    return held.keySet().stream().anyMatch(keys::overlaps);
  }

  /** Returns the remaining TTL of the keys in whole milliseconds, or zero if they are not held. */
  Duration remaining(LockKeys keys) {
    removeExpired();
    long now = quorum.settings.now();
    long remaining =
        held.entrySet().stream()
            .filter(entry -> entry.getKey().overlaps(keys))
            .mapToLong(entry -> entry.getValue() - now)
            .min()
            .orElse(0);
    return Duration.ofMillis(Math.max(0, TimeUnit.NANOSECONDS.toMillis(remaining)));
  }

  /** Returns whether a store call is in flight. */
  boolean isBusy() {
    return running.get() > 0;
  }

  /** Returns whether the token has no keys and no unfinished calls. */
  boolean isOver() {
    if (isBusy() || !leases.stream().allMatch(MemberLease::isIdle)) {
      return false;
    }
    removeExpired();
    return held.isEmpty();
  }

  private void removeExpired() {
    long now = quorum.settings.now();
    held.values().removeIf(until -> until - now <= 0);
  }

  /** Completes when the pending releases have been answered or have timed out. */
  Mono<Void> released() {
    return Mono.when(leases.stream().map(MemberLease::released).toList());
  }
}
