// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.Grant;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * A member's response to an attempt, and whether it counts as a vote.
 *
 * <p>Any two majorities share a member, which knows the holder of a lock unless it has lost data. A
 * grant is therefore a vote only if the member has lost no data for the largest TTL, after which
 * all lost locks have expired. The TTL of the requested lock is irrelevant. Each grant reports the
 * server's incarnation itself, so no restart can come between the grant and that check.
 *
 * @param grant granted or busy
 * @param votesIn the time until this member's grants are votes; for a refusal, according to the
 *     member's last grant
 */
record MemberGrant(Grant grant, Duration votesIn) {

  static final Comparator<Optional<Duration>> NEVER_LAST =
      Comparator.comparing(
          remaining -> remaining.orElse(null), Comparator.nullsLast(Comparator.naturalOrder()));

  boolean isGranted() {
    return grant instanceof Grant.Granted;
  }

  /** Returns whether none of the keys had the token before. */
  boolean isFresh() {
    return grant instanceof Grant.Granted granted && granted.fresh();
  }

  boolean isVote() {
    return isGranted() && isFromVoter();
  }

  boolean isFromVoter() {
    return votesIn.isZero();
  }

  /** Returns whether the keys were taken within this time, assuming the same TTL. */
  boolean isTakenWithin(Duration time, Duration ttl) {
    return grant instanceof Grant.Busy busy
        && busy.remaining()
            .map(ttl::minus)
            .filter(age -> !age.isNegative() && age.compareTo(time) <= 0)
            .isPresent();
  }

  /** Returns whether a later response is a refusal by the same lease, which has aged meanwhile. */
  boolean isRepeatedBy(Grant later, Duration pause) {
    return grant instanceof Grant.Busy before
        && later instanceof Grant.Busy after
        && NEVER_LAST.compare(
                after.remaining(), before.remaining().map(ttl -> ttl.minus(pause.dividedBy(2))))
            <= 0;
  }

  /**
   * Returns a refusal that lasts until enough members are free for a majority.
   *
   * @param missing how many votes were missing, at least 1
   */
  static Grant refusal(Collection<MemberGrant> grants, int missing) {
    List<Grant.Busy> refusals =
        grants.stream()
            .map(MemberGrant::grant)
            .filter(Grant.Busy.class::isInstance)
            .map(Grant.Busy.class::cast)
            .toList();
    List<Optional<Duration>> ends =
        refusals.stream().map(Grant.Busy::remaining).sorted(NEVER_LAST).toList();
    boolean isShared = refusals.stream().anyMatch(Grant.Busy::shared);
    return new Grant.Busy(ends.get(Math.min(missing, ends.size()) - 1), 0, isShared);
  }
}
