// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * When a member is asked again for the releases that it has not confirmed. While it fails, only the
 * oldest one is sent, after ever longer pauses; once that succeeds, all are. At most {@value #MOST}
 * tokens are repeated; beyond that keys are left to their ttl.
 */
final class ReleaseRetries {

  static final int MOST = 10_000;

  /** As the locker does, for an error reply that the member cannot classify. */
  static final int UNKNOWN_REPLY_REPEATS = 3;

  private static final long FIRST_PAUSE = 50;
  private static final long LONGEST_PAUSE = 1_000;

  /** When TCP has given up sending what a connection had when it was closed. */
  private static final long LONGEST_ON_ITS_WAY = Duration.ofMinutes(2).toNanos();

  /** Keys that a token has to release. Guarded by its {@link MemberLease}. */
  static final class Debt {
    final LockKeys keys;
    private final long begunAt;
    private final long keepUntil; // when to free them
    boolean isDue = true; // as the next call
    boolean wasInDoubt; // as an answer was lost
    int unknownReplies;
    @Nullable MemberCall<Boolean> call; // the last one

    Debt(LockKeys keys, Duration keepFor, long now) {
      this.keys = keys;
      this.begunAt = now;
      this.keepUntil = now + keepFor.toNanos();
    }

    /** For how long the keys are to be kept yet, in whole milliseconds. */
    Duration keepFor(long now) {
      return Duration.ofMillis(Math.max(0, keepUntil - now) / 1_000_000);
    }

    /** Since when the member has not confirmed it. */
    long silence(long now) {
      return now - begunAt;
    }

    /**
     * Until when a release may take effect whose answer was lost, now that another one has an end:
     * for 2 s, or as long again as that took. TCP may deliver what was sent over a connection that
     * has broken, and doubles its pauses.
     */
    long onItsWayUntil(long now) {
      long more = silence(now) > LONGEST_ON_ITS_WAY ? 0 : silence(now);
      return now + Math.max(more, QuorumSettings.TIMEOUT.toNanos());
    }
  }

  private final QuorumSettings settings;
  private final Set<MemberLease> owing = new LinkedHashSet<>(); // guarded by this
  private long pause = FIRST_PAUSE; // in ms, guarded by this
  private boolean failing; // guarded by this
  private boolean scheduled; // guarded by this

  ReleaseRetries(QuorumSettings settings) {
    this.settings = settings;
  }

  /** A release of this lease has come to its end. */
  void answered(MemberLease lease, boolean failed) {
    boolean isTooMuch;
    synchronized (this) {
      boolean owes = lease.owed() > 0; // here, as another release of it may fail at this moment
      isTooMuch = owes && owing.size() >= MOST && !owing.contains(lease);
      boolean unused = (owes && !isTooMuch) ? owing.add(lease) : owing.remove(lease);
      failing = failed;
      pause = failed ? pause : FIRST_PAUSE;
    }
    if (isTooMuch) {
      lease.forgive();
    }
    schedule();
  }

  private void schedule() {
    Duration delay;
    synchronized (this) {
      if (scheduled || owing.isEmpty()) {
        return;
      }
      scheduled = true;
      delay = Duration.ofMillis(pause);
      pause = Math.min(failing ? 2 * pause : pause, LONGEST_PAUSE);
    }
    var unused = settings.after(delay, this::tryAgain);
  }

  private void tryAgain() {
    List<MemberLease> due;
    synchronized (this) {
      scheduled = false;
      due = owing.stream().limit(failing ? 1 : MOST).toList();
    }
    for (MemberLease lease : due) {
      if (!lease.sendOwed()) {
        answered(lease, false);
      }
    }
    schedule();
  }
}
