// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.Grant;
import io.monolock.store.Incarnation;
import io.monolock.store.LockStore;
import io.monolock.store.QuorumMember;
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
  final QuorumMember operations;
  final QuorumSettings settings;
  final ReleaseRetries retries;
  final int number;

  /** The name of the server, or of this member until the server has reported one. */
  private volatile String server;

  private final AtomicBoolean mayReconnect = new AtomicBoolean(true);
  private volatile boolean wasAsked;
  private volatile long openBy; // the deadline for opening the connection
  private volatile @Nullable Long downSince; // the first failure since the last answer
  private volatile boolean isReported;
  private volatile long roundTrip;
  private volatile long votesFrom; // according to its last grant

  /** Creates a member. Its number is its position in the quorum, starting at 1. */
  Member(LockStore store, int number, QuorumSettings settings) {
    this.store = store;
    this.operations = store.becomeMember();
    this.number = number;
    this.settings = settings;
    this.retries = new ReleaseRetries(settings);
    this.server = toString();
    this.openBy = settings.now();
    this.votesFrom = openBy;
  }

  String server() {
    return server;
  }

  /** Determines whether the response to an attempt counts as a vote. */
  MemberGrant toMemberGrant(Grant grant) {
    if (!(grant instanceof Grant.Granted granted)) {
      return new MemberGrant(grant, votesIn());
    }
    granted.incarnation().ifPresent(now -> server = now.server());
    Duration age = granted.incarnation().map(Incarnation::age).orElse(Duration.ZERO);
    Duration missing = settings.votingDelay().minus(age);
    Duration votesIn = missing.isNegative() ? Duration.ZERO : missing;
    votesFrom = settings.now() + votesIn.toNanos();
    return new MemberGrant(grant, votesIn);
  }

  private Duration votesIn() {
    return Duration.ofNanos(Math.max(0, votesFrom - settings.now()));
  }

  /** Returns false if the member's last call failed. */
  boolean isUp() {
    return downSince == null;
  }

  /** Returns whether the member is up, and is not known to have lost data. */
  boolean mayVote() {
    return isUp() && !hasLostData();
  }

  /** Returns whether its last grant has shown a data loss that still keeps it from voting. */
  boolean hasLostData() {
    return !votesIn().isZero();
  }

  /** Lets the member's refusals count again. Each grant still proves its own vote. */
  void forgetDataLoss() {
    votesFrom = settings.now();
  }

  /** Allows new calls this much time from now, until any call has an outcome. */
  void extendTimeout(Duration time) {
    openBy = settings.now() + time.toNanos();
    wasAsked = true;
  }

  /** Returns the timeout of a new call. It is longer while the connection is being opened. */
  Duration timeout() {
    Duration timeout = settings.memberTimeout();
    if (!wasAsked) {
      extendTimeout(timeout.multipliedBy(QuorumSettings.FIRST_CALL_FACTOR));
    }
    return Duration.ofNanos(Math.max(timeout.toNanos(), openBy - settings.now()));
  }

  /**
   * Records the outcome of a call, and logs a long outage once.
   *
   * @param failure null if the member answered in time
   * @param startedAt when the call started
   */
  void onOutcome(@Nullable StoreFailure failure, long startedAt) {
    long now = settings.now();
    openBy = now;
    Long since = downSince;
    if (failure == null) {
      long took = now - startedAt;
      roundTrip =
          roundTrip == 0
              ? took
              : Math.min(took, roundTrip + roundTrip / 8); // a slowly rising minimum
      downSince = null;
      isReported = false;
      mayReconnect.set(true);
    } else if (since == null) {
      downSince = now;
    } else if (now - since >= QuorumSettings.OUTAGE_LOG_DELAY.toNanos() && !isReported) {
      isReported = true;
      LOG.warn(
          "Quorum {} has failed every call for {} s, which reduces fault tolerance."
              + " Check that server and the network. Last error: {}",
          this,
          Duration.ofNanos(now - since).toSeconds(),
          failure.getMessage());
    }
  }

  /** Returns whether the member is up, and usually answers within this time. */
  boolean answersWithin(long patience) {
    return isUp() && roundTrip <= patience;
  }

  /** Returns the recent round-trip time in nanoseconds, or the maximum value after a failure. */
  long roundTrip() {
    return isUp() ? roundTrip : Long.MAX_VALUE;
  }

  /**
   * Drops a connection that has stopped answering, and gives the next call time to open a new one.
   * Does so once per outage, so that a slow member is not disconnected repeatedly.
   */
  void reconnect() {
    if (mayReconnect.getAndSet(false)) {
      var unused = store.overdue(settings.memberTimeout());
      extendTimeout(settings.memberTimeout().multipliedBy(QuorumSettings.FIRST_CALL_FACTOR));
    }
  }

  /** Creates a transient failure of this member. */
  StoreFailure failure(StoreProblem.Reason reason, String what, @Nullable Throwable cause) {
    return new StoreFailure(reason, true, this + " " + what, cause);
  }

  @Override
  public String toString() {
    return "member " + number;
  }
}
