// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * Extends a lock on all members. If a majority holds it, it is restored on members that have lost
 * it or never had it. Otherwise a rolling restart of members without persistence would end the
 * lock. For the same reason, a new lock that some members lack is restored ahead of its first
 * extension.
 *
 * <p>The metadata is read from a member that holds the keys. The restored keys get the token's
 * remaining TTL at the time of writing. After a release, that is zero or the rest of the minimum
 * hold.
 */
final class QuorumExtend {

  private final QuorumLease lease;
  private final LockKeys keys;
  private final Duration ttl;

  QuorumExtend(QuorumLease lease, LockKeys keys, Duration ttl) {
    this.lease = lease;
    this.keys = keys;
    this.ttl = ttl;
  }

  Mono<Boolean> run() {
    lease.holds(keys, ttl);
    Broadcast<Boolean> broadcast =
        lease.ask(
            keys,
            Duration.ZERO,
            at ->
                remaining(at)
                    .flatMap(
                        remaining -> at.store.extend(new ExtendRequest(keys, lease.token, ttl))));
    return broadcast
        .isTrue()
        .doOnNext(
            extended -> {
              if (extended) {
                restore(broadcast);
              } else {
                lease.lost(keys);
              }
            });
  }

  /** Restores the lock if a majority still holds it, without extending it. */
  Mono<Boolean> restoreOnly() {
    Broadcast<Boolean> broadcast =
        lease.ask(
            keys,
            Duration.ZERO,
            at ->
                remaining(at)
                    .flatMap(any -> at.store.remaining(keys, lease.token))
                    .map(time -> !time.isZero()));
    return broadcast.isTrue().filter(isHeld -> isHeld).doOnNext(any -> restore(broadcast));
  }

  /** Emits the remaining TTL, or fails if the lock has ended while the call was queued. */
  private Mono<Duration> remaining(MemberLease at) {
    Duration remaining = lease.remaining(keys);
    String ended = "was skipped because the lock had already expired or been released";
    return remaining.isZero()
        ? Mono.error(at.member.failure(UNAVAILABLE, ended, null))
        : Mono.just(remaining);
  }

  /** Restores the keys on each member that answers, now or later, that it lacks them. */
  private void restore(Broadcast<Boolean> broadcast) {
    Map<Member, Boolean> answers = broadcast.answers();
    answers.values().removeIf(held -> !held);
    Member holder = answers.keySet().iterator().next();
    for (MemberCall<Boolean> call : broadcast.calls) {
      call.whenOver(
          () -> {
            if (Boolean.FALSE.equals(call.answer())) {
              restore(call.member, holder, call.context);
            }
          });
    }
  }

  private void restore(Member member, Member holder, ContextView context) {
    if (lease.registry.isShared) {
      write(member, "", context); // the metadata that a member shows may be another holder's
      return;
    }
    String key = keys.asList().get(0);
    MemberCall<Holder> call = MemberCall.begin(holder, () -> holder.store.inspect(key), context);
    call.whenOver(
        () ->
            Optional.ofNullable(call.answer())
                .flatMap(Holder::metadata)
                .ifPresent(metadata -> write(member, metadata, context)));
    call.send();
  }

  private void write(Member member, String metadata, ContextView context) {
    Function<MemberLease, Mono<Grant>> request =
        at ->
            remaining(at)
                .flatMap(
                    remaining ->
                        at.store.acquire(
                            new AcquireRequest(keys, lease.token, metadata, remaining, false)));
    var unused = lease.at(member).ask(keys, ttl, request, context);
  }
}
