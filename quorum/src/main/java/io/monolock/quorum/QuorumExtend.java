// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;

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
 * Extends a lock at all members. If a majority holds it, it is written again at members that have
 * lost it or never had it; otherwise members that restart empty, one after the other, would end the
 * lock.
 *
 * <p>The metadata to write is read from a member that holds the keys. It is written for what is
 * left to the token by then: nothing once it is to release them, or the time for which they are
 * kept.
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
            at -> left(at).flatMap(left -> at.store.extend(keys, lease.token, ttl)));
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

  /** What is left when it is the turn of a call; fails if the lock has ended while it waited. */
  private Mono<Duration> left(MemberLease at) {
    Duration left = lease.left(keys);
    String ended = "was skipped because the lock had already expired or been released";
    return left.isZero()
        ? Mono.error(at.member.failure(UNAVAILABLE, ended, null))
        : Mono.just(left);
  }

  /** At the members that have answered, or will, that they do not have the keys. */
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
        at -> left(at).flatMap(left -> at.store.acquire(keys, lease.token, metadata, left, false));
    var unused = lease.at(member).ask(keys, ttl, request, context);
  }
}
