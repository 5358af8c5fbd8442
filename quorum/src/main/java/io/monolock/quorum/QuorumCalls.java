// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.MISUSE;
import static io.monolock.store.StoreProblem.Reason.TIMEOUT;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreHealth;
import java.time.Duration;
import java.util.Collections;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The store operations of a quorum in one lock mode. */
abstract class QuorumCalls implements LockStore {

  final Quorum quorum;
  final QuorumLeases leases;
  private final QuorumInspection inspection;

  QuorumCalls(QuorumLeases leases) {
    this.quorum = leases.quorum;
    this.leases = leases;
    this.inspection = new QuorumInspection(quorum);
  }

  @Override
  public void check(LockKeys keys, Duration longest, boolean fenced) {
    if (fenced && leases.isShared) {
      throw new IllegalArgumentException(
          "a shared lock cannot be fenced on a quorum; remove fenced(true) or shared(true)");
    }
    if (longest.compareTo(quorum.settings.largestTtl()) > 0) {
      throw new IllegalArgumentException(tooLong("ttl and holdAtLeast", longest));
    }
    quorum.members.forEach(member -> leases.storeOf(member).check(keys, longest, fenced));
  }

  private String tooLong(String what, Duration time) {
    return "%s must be at most the largestTtl of the quorum, %s, was %s"
        .formatted(what, quorum.settings.largestTtl(), time);
  }

  /** Runs the call, unless its TTL exceeds the largest TTL. */
  private <T> Mono<T> bounded(Duration ttl, String token, Function<QuorumLease, Mono<T>> call) {
    return ttl.compareTo(quorum.settings.largestTtl()) <= 0
        ? open(() -> leases.use(token, call))
        : Mono.error(() -> new StoreFailure(MISUSE, false, tooLong("ttl", ttl), null));
  }

  <T> Mono<T> open(Supplier<Mono<T>> call) {
    return Mono.defer(
        () ->
            quorum.isClosed()
                ? Mono.error(new StoreFailure(UNAVAILABLE, false, "The store is closed", null))
                : call.get());
  }

  /**
   * Grants the lock if a majority grants it before the TTL runs out. Reports busy if another owner
   * prevents a majority, with the time until enough members can be free.
   */
  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return bounded(
        request.ttl(),
        request.token(),
        lease -> {
          lease.takeBack(request.keys());
          return lease.inOrder(new QuorumAcquire(lease, request)::begin);
        });
  }

  /**
   * Emits {@code true} if a majority extended the keys, or {@code false} if a majority no longer
   * holds them. A minority that holds them extends them in either case.
   */
  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return bounded(
        request.ttl(),
        request.token(),
        lease -> new QuorumExtend(lease, request.keys(), request.ttl()).run());
  }

  /**
   * Emits {@code true} if a majority released the keys. The release is retried in the background on
   * members that do not respond.
   */
  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return bounded(request.keepFor(), request.token(), lease -> lease.release(request))
        .onErrorMap(StoreFailure.class, StoreFailure::inDoubt); // It may take effect on any member.
  }

  /** Emits the time for which a majority still holds the keys. */
  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return open(
        () ->
            Broadcast.of(quorum, member -> leases.storeOf(member).remaining(keys, token))
                .majority(time -> !time.isZero(), TIMEOUT)
                .map(times -> times.isEmpty() ? Duration.ZERO : Collections.min(times)));
  }

  /**
   * Completes empty unless the key is held on a majority. During a split vote, it reports one of
   * the contenders.
   */
  @Override
  public Mono<Holder> inspect(String key) {
    return open(() -> inspection.inspect(key));
  }

  /**
   * Scans a majority of the members and emits each key once, unless a majority reports it as free.
   * The scanned key names stay in memory until the listing ends. The readers of a shared lock are
   * those that one member knows.
   */
  @Override
  public Flux<LockInfo> list(String prefix) {
    return open(Mono::empty).thenMany(inspection.list(prefix)).onErrorStop();
  }

  @Override
  public Mono<LockInfo> describe(String key) {
    return open(() -> inspection.describe(key));
  }

  /**
   * Waits for all members and requires a response from a majority. Emits {@code true} if any member
   * held the key.
   */
  @Override
  public Mono<Boolean> forceRelease(String key) {
    return open(
        () ->
            Broadcast.of(quorum, member -> member.store.forceRelease(key))
                .all(UNKNOWN_OUTCOME)
                .map(answers -> answers.containsValue(true)));
  }

  /**
   * Merges the wake-ups of all members, with a few milliseconds of jitter. A failure on one member
   * does not affect the others.
   */
  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, @Nullable String token) {
    return quorum.wakeUps.of(keys);
  }

  /**
   * The quorum is healthy if a majority is. Wake-ups are reported as working if they work on any
   * member of that majority.
   */
  @Override
  public Mono<StoreHealth> health() {
    return open(inspection::health);
  }

  /**
   * Warns if too few members may vote. Then emits the warnings of the members as they respond, each
   * with the member's number, and fails unless a majority responds.
   */
  @Override
  public Flux<String> warnings() {
    return open(Mono::empty).thenMany(Flux.defer(inspection::warnings));
  }

  /**
   * Emits when any member fails over, and a shutdown once so many members have reported theirs that
   * the others do not form a majority.
   */
  @Override
  public Flux<StoreEvent> events() {
    return Flux.defer(inspection::events).onErrorStop();
  }

  @Override
  public boolean sharesNamespace() {
    return quorum.members.stream().anyMatch(member -> member.store.sharesNamespace());
  }

  @Override
  public Duration overdue(Duration timeout) {
    quorum.members.forEach(member -> member.store.overdue(timeout));
    return Duration.ZERO; // Calls to members have their own timeouts.
  }
}
