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
 * Chooses the fencing number of a lock from the numbers that members gave.
 *
 * <p>Any two majorities have a member in common. So a number is above all earlier ones if it is the
 * highest of a majority, and later numbers are above it if a majority stores it before the lock is
 * granted. If a majority gave the same number, both is so already; thus a repeated acquisition has
 * its first number again.
 */
final class FencingNumbers {

  private static final String NOT_KEPT =
      "could not store the fencing token on a majority because the keys expired; use a longer TTL";

  private FencingNumbers() {}

  /** The number for the keys, once a majority stores it; none if none was asked for. */
  static Mono<OptionalLong> number(
      LockKeys keys, QuorumLease lease, Map<Member, MemberGrant> votes) {
    Map<Member, OptionalLong> given = new HashMap<>();
    votes.forEach(
        (member, vote) -> given.put(member, ((Grant.Granted) vote.grant()).fencingToken()));
    for (OptionalLong number : given.values()) {
      if (Collections.frequency(given.values(), number) >= lease.quorum.majority()) {
        return Mono.just(number);
      }
    }
    long highest = given.values().stream().mapToLong(OptionalLong::orElseThrow).max().orElseThrow();
    OptionalLong number = OptionalLong.of(highest);
    return lease
        .ask(
            keys,
            Duration.ZERO,
            at ->
                number.equals(given.get(at.member))
                    ? Mono.just(true)
                    : at.store.raiseFence(keys, lease.token, highest))
        .isTrue()
        .flatMap(
            kept ->
                kept
                    ? Mono.just(number)
                    : Mono.error(new StoreFailure(UNKNOWN_OUTCOME, true, NOT_KEPT, null)));
  }
}
