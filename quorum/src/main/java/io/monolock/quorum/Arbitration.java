// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;

/**
 * Keeps the waiters for one key set from splitting the vote.
 *
 * <p>A release wakes the waiters of all processes. If each asked every member, each member would
 * grant to a different one, and the rollbacks would wake them all again. So after a wake-up, an
 * attempt first asks one member, the arbiter. Only the winner goes on to the other members; the
 * losers have nothing to roll back.
 *
 * <p>This affects progress only: a lock still needs a majority, and processes need not agree on the
 * arbiter. A rejection by the arbiter does not prove that the lock is held, because its key may be
 * left over from a crashed process. Unless the arbiter signals a change soon, the waiters are
 * therefore woken again, and the next member takes over until that key changes. Once a majority has
 * rejected them in this way, attempts ask all members until the next wake-up.
 */
final class Arbitration {

  private final Quorum quorum;

  // all guarded by this
  private final Set<Runnable> waiters = new LinkedHashSet<>();
  private final Set<Member> unchanged = new HashSet<>();
  private boolean isActive;
  private @Nullable Member rejectedBy;
  private Disposable fallback = Disposables.disposed();

  Arbitration(Quorum quorum) {
    this.quorum = quorum;
  }

  /** Registers a callback that wakes a waiter, until the result is disposed. */
  synchronized Disposable register(Runnable wake) {
    waiters.add(wake);
    return () -> unregister(wake);
  }

  private synchronized void unregister(Runnable wake) {
    waiters.remove(wake);
  }

  /** Returns the member to ask first, or null if all are to be asked at once. */
  synchronized @Nullable Member arbiter() {
    // Without enough voters, a rejection would report an outage as a busy lock.
    if (!isActive || quorum.members.stream().filter(Member::mayVote).count() < quorum.majority()) {
      return null;
    }
    long limit = quorum.promptResponse().toNanos();
    return quorum.members.stream()
        .filter(member -> member.answersWithin(limit) && !unchanged.contains(member))
        .findFirst()
        .orElse(null);
  }

  synchronized void onWakeUp(Member member) {
    isActive = true;
    unchanged.remove(member);
    if (member.equals(rejectedBy)) {
      rejectedBy = null;
      fallback.dispose();
    }
  }

  synchronized void onRejection(Member arbiter) {
    if (rejectedBy == null) {
      rejectedBy = arbiter;
      long unit = quorum.promptResponse().toNanos();
      long delay = quorum.settings.random().get().nextLong(2 * unit, 6 * unit);
      fallback = quorum.settings.after(Duration.ofNanos(delay), () -> fallBack(arbiter));
    }
  }

  private void fallBack(Member arbiter) {
    List<Runnable> toWake;
    synchronized (this) {
      toWake = List.copyOf(waiters);
      isActive = unchanged.size() + 1 < quorum.majority();
      if (isActive) {
        unchanged.add(arbiter);
      }
      rejectedBy = null;
    }
    toWake.forEach(Runnable::run);
  }
}
