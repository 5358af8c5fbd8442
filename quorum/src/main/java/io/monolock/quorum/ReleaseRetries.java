// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Schedules the retries of the releases that one member has not confirmed. While the member fails,
 * only the oldest is sent, with exponential backoff. Once that succeeds, all are sent. At most
 * {@value #MAX_TOKENS} tokens are retried, and the keys of further ones are left to expire.
 */
final class ReleaseRetries {

  static final int MAX_TOKENS = 10_000;

  private static final long FIRST_PAUSE = 50;
  private static final long MAX_PAUSE = 1_000;

  private final QuorumSettings settings;
  private final Set<MemberLease> retrying = new LinkedHashSet<>(); // guarded by this
  private long pause = FIRST_PAUSE; // in ms, guarded by this
  private boolean failing; // guarded by this
  private boolean scheduled; // guarded by this

  ReleaseRetries(QuorumSettings settings) {
    this.settings = settings;
  }

  /** Records that a release of the lease has ended. */
  void answered(MemberLease lease, boolean failed) {
    boolean isOverLimit;
    synchronized (this) {
      boolean isPending =
          lease.pendingReleaseCount() > 0; // Under the monitor, as another release may be failing.
      isOverLimit = isPending && retrying.size() >= MAX_TOKENS && !retrying.contains(lease);
      boolean unused = (isPending && !isOverLimit) ? retrying.add(lease) : retrying.remove(lease);
      failing = failed;
      pause = failed ? pause : FIRST_PAUSE;
    }
    if (isOverLimit) {
      lease.abandonReleases();
    }
    schedule();
  }

  private void schedule() {
    Duration delay;
    synchronized (this) {
      if (scheduled || retrying.isEmpty()) {
        return;
      }
      scheduled = true;
      delay = Duration.ofMillis(pause);
      pause = Math.min(failing ? 2 * pause : pause, MAX_PAUSE);
    }
    var unused = settings.after(delay, this::tryAgain);
  }

  private void tryAgain() {
    List<MemberLease> due;
    synchronized (this) {
      scheduled = false;
      due = retrying.stream().limit(failing ? 1 : MAX_TOKENS).toList();
    }
    for (MemberLease lease : due) {
      if (!lease.retryReleases()) {
        answered(lease, false);
      }
    }
    schedule();
  }
}
