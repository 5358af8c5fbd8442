// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.Grant;
import io.monolock.store.Incarnation;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One of the stores of a quorum. */
final class Member {

  private static final Logger LOG = LoggerFactory.getLogger(Member.class);

  final LockStore store;
  final QuorumSettings settings;
  final ReleaseRetries retries;
  final int number;

  /** What its server is called; as the member, until that is known. */
  volatile String server;

  private final AtomicBoolean mayReconnect = new AtomicBoolean(true);
  private volatile boolean wasAsked;
  private volatile long openBy; // when the first call must have its connection
  private volatile @Nullable Long downSince; // of the calls that it failed since the last answer
  private volatile boolean isReported;
  private volatile long usual; // how long an answer takes

  /** The number is its place in the quorum, 1 for the first. */
  Member(LockStore store, int number, QuorumSettings settings) {
    this.store = store;
    this.number = number;
    this.settings = settings;
    this.retries = new ReleaseRetries(settings);
    this.server = toString();
    this.openBy = settings.now();
  }

  /** An answer to an attempt, with whether it is a vote. */
  MemberGrant judge(Grant grant) {
    if (!(grant instanceof Grant.Granted granted)) {
      return new MemberGrant(grant, Duration.ZERO);
    }
    granted.incarnation().ifPresent(now -> server = now.server());
    Duration age = granted.incarnation().map(Incarnation::age).orElse(Duration.ZERO);
    Duration missing = settings.untilForgotten().minus(age);
    return new MemberGrant(grant, missing.isNegative() ? Duration.ZERO : missing);
  }

  /** Lets calls that begin now take so long, unless one has an outcome before. */
  void mayTake(Duration time) {
    openBy = settings.now() + time.toNanos();
    wasAsked = true;
  }

  /** How long a call may take that begins now. All wait until the first one has its connection. */
  Duration timeout() {
    Duration timeout = settings.memberTimeout();
    if (!wasAsked) {
      mayTake(timeout.multipliedBy(QuorumSettings.FIRST_CALL));
    }
    return Duration.ofNanos(Math.max(timeout.toNanos(), openBy - settings.now()));
  }

  /**
   * A call to it has had an outcome. One that answers nothing for long is told of in the log, once.
   *
   * @param failure null if it was answered in time
   * @param begunAt when the call began
   */
  void met(@Nullable StoreFailure failure, long begunAt) {
    long now = settings.now();
    openBy = now;
    Long since = downSince;
    if (failure == null) {
      long took = now - begunAt;
      usual = usual == 0 ? took : Math.min(took, usual + usual / 8); // the shortest one lately
      downSince = null;
      isReported = false;
      mayReconnect.set(true);
    } else if (since == null) {
      downSince = now;
    } else if (now - since >= QuorumSettings.UNTIL_REPORTED.toNanos() && !isReported) {
      isReported = true;
      LOG.warn(
          "Quorum {} has failed every call for {} s, which reduces fault tolerance."
              + " Check that server and the network. Last error: {}",
          this,
          Duration.ofNanos(now - since).toSeconds(),
          failure.getMessage());
    }
  }

  /** Whether it answered its last call in time, and mostly does so within this time. */
  boolean answersWithin(long patience) {
    return downSince == null && usual <= patience;
  }

  /** The recent round-trip time in nanoseconds, or the maximum value if its last call failed. */
  long roundTrip() {
    return downSince == null ? usual : Long.MAX_VALUE;
  }

  /**
   * Drops a connection that has stopped answering, and gives the next call time to open a new one.
   * Does so once per outage, so that a slow member is not disconnected repeatedly.
   */
  void reconnect() {
    if (mayReconnect.getAndSet(false)) {
      var unused = store.overdue(settings.memberTimeout());
      mayTake(settings.memberTimeout().multipliedBy(QuorumSettings.FIRST_CALL));
    }
  }

  /** A transient failure of this member. */
  StoreFailure failure(StoreProblem.Reason reason, String what, @Nullable Throwable cause) {
    return new StoreFailure(reason, true, this + " " + what, cause);
  }

  @Override
  public String toString() {
    return "member " + number;
  }
}
