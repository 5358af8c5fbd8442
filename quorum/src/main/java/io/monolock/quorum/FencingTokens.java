// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;

import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import reactor.core.publisher.Mono;

/**
 * Chooses the fencing token of a lock from those that the members issued.
 *
 * <p>Any two majorities share a member. The highest token of a majority is therefore above all
 * earlier ones, and later tokens are above it if a majority stores it before the lock is granted. A
 * token that a majority issued already meets both conditions, so a repeated acquisition gets the
 * same token.
 */
final class FencingTokens {

  private static final String NOT_STORED =
      "could not store the fencing token on a majority because the keys expired; use a longer TTL";

  private FencingTokens() {}

  /** Emits the fencing token once a majority stores it. It is absent for an unfenced lock. */
  static Mono<OptionalLong> choose(
      LockKeys keys, QuorumLease lease, Map<Member, MemberGrant> votes) {
    Map<Member, OptionalLong> issued = new HashMap<>();
    votes.forEach(
        (member, vote) -> issued.put(member, ((Grant.Granted) vote.grant()).fencingToken()));
    for (OptionalLong fencingToken : issued.values()) {
      if (Collections.frequency(issued.values(), fencingToken) >= lease.quorum.majority()) {
        return Mono.just(fencingToken);
      }
    }
    long highest =
        issued.values().stream().mapToLong(OptionalLong::orElseThrow).max().orElseThrow();
    OptionalLong fencingToken = OptionalLong.of(highest);
    return lease
        .ask(
            keys,
            Duration.ZERO,
            at ->
                fencingToken.equals(issued.get(at.member))
                    ? Mono.just(true)
                    : at.member.operations.raiseFence(keys, lease.token, highest))
        .isTrue()
        .flatMap(
            kept ->
                kept
                    ? Mono.just(fencingToken)
                    : Mono.error(new StoreFailure(UNKNOWN_OUTCOME, true, NOT_STORED, null)));
  }
}
