// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.quorum.ReleaseRetries.Debt;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * What one token has at one member. All calls of the token there, but those that only read, are
 * made by this object.
 *
 * <h2>In order</h2>
 *
 * <p>The next call is sent when the last one was answered, has failed or is given up for lost. So a
 * release frees what an acquisition before it is granted, however late, and whether or not the
 * quorum needed that grant. A call that waits for its turn is never sent once its limit is over. An
 * extension behind a silent acquisition can thereby lose a lock of a short ttl at this member.
 *
 * <h2>Until nothing is left</h2>
 *
 * <p>Keys that are to be released are owed until the member has confirmed it, refuses for good, or
 * they have expired; {@link ReleaseRetries} says when it is asked again. Until then the member is
 * asked for nothing else with these keys: what it still has of an attempt in vain must not count
 * for the lock of a later one. Nor while a release whose answer was lost may take effect.
 *
 * <p>An acquisition whose answer was lost may take effect later, too. So its keys are released
 * again after a second, at half the ttl and at its end, unless the token is in use then.
 */
final class MemberLease {

  private static final Duration SOON = Duration.ofSeconds(1);

  final Member member;
  final LockStore store;
  private final QuorumLease lease;

  // all guarded by this
  private final Deque<Waiting> waiting = new ArrayDeque<>(1); // there are many of these objects
  private final Map<LockKeys, Debt> owed = new LinkedHashMap<>();
  private @Nullable MemberCall<?> underWay;
  private int doubts; // about acquisitions that may still take effect
  private long lateReleaseUntil; // that may still take effect

  private record Waiting(LockKeys keys, MemberCall<?> call) {}

  MemberLease(Member member, QuorumLease lease) {
    this.member = member;
    this.store = lease.registry.storeOf(member);
    this.lease = lease;
    this.lateReleaseUntil = member.settings.now();
  }

  /**
   * Sends a call for keys when its turn has come. Those that it takes live so long; zero is for a
   * call that takes none.
   */
  <A> MemberCall<A> ask(
      LockKeys keys, Duration life, Function<MemberLease, Mono<A>> request, ContextView context) {
    MemberCall<A> call = MemberCall.begin(member, () -> request.apply(this), context);
    synchronized (this) {
      waiting.add(new Waiting(keys, call));
    }
    call.whenOver(
        () -> {
          if (!life.isZero() && call.isInDoubt()) {
            doubt(keys, life, context);
          }
          ended(call);
        });
    next();
    return call;
  }

  /** Releases keys, which are kept for a while before. */
  MemberCall<Boolean> release(LockKeys keys, Duration keepFor, ContextView context) {
    MemberCall<Boolean> call = owe(keys, keepFor, context);
    next();
    return call;
  }

  private synchronized MemberCall<Boolean> owe(
      LockKeys keys, Duration keepFor, ContextView context) {
    Debt debt = new Debt(keys, keepFor, member.settings.now());
    owed.put(keys, debt);
    waiting.removeIf(call -> call.keys.overlaps(keys)); // whose time limit ends them
    return begin(debt, context);
  }

  private MemberCall<Boolean> begin(Debt debt, ContextView context) {
    Supplier<Mono<Boolean>> request =
        () -> store.release(debt.keys, lease.token, debt.keepFor(member.settings.now()));
    MemberCall<Boolean> call = MemberCall.begin(member, request, context);
    debt.call = call;
    call.whenOver(() -> released(debt, call));
    return call;
  }

  private void next() {
    lease.calls.execute(this::sendNext);
  }

  private void sendNext() {
    List<MemberCall<?>> refused = new ArrayList<>(0);
    MemberCall<?> call;
    synchronized (this) {
      if (underWay != null) {
        return;
      }
      call = dueRelease();
      while (call == null && !waiting.isEmpty()) {
        Waiting first = waiting.remove();
        if (mayBeFreed(first.keys)) {
          refused.add(first.call);
        } else if (!first.call.isOver()) {
          call = first.call;
        }
      }
      underWay = call;
    }
    refused.forEach(one -> one.drop("has not confirmed an earlier release yet"));
    if (call == null) {
      lease.registry.settle(lease);
    } else {
      call.send();
    }
  }

  /** Whether a release of some of the keys may still take effect. */
  private boolean mayBeFreed(LockKeys keys) {
    return lateReleaseUntil - member.settings.now() > 0
        || owed.keySet().stream().anyMatch(keys::overlaps);
  }

  private @Nullable MemberCall<?> dueRelease() {
    for (Debt debt : owed.values()) {
      MemberCall<Boolean> call = debt.call;
      if (debt.isDue && call != null) {
        return call.isOver() ? begin(debt, call.context) : call;
      }
    }
    return null;
  }

  private void ended(MemberCall<?> call) {
    synchronized (this) {
      if (call.equals(underWay)) {
        underWay = null;
      }
    }
    next();
  }

  private void released(Debt debt, MemberCall<Boolean> call) {
    StoreFailure failure = call.failure();
    boolean isUnknownReply =
        failure != null && failure.reason() == Reason.SERVER_STATE && !failure.isTransient();
    synchronized (this) {
      debt.isDue = !call.isSent();
      debt.wasInDoubt |= call.isInDoubt() && !isUnknownReply;
      if (debt.wasInDoubt) {
        lateReleaseUntil = Math.max(lateReleaseUntil, debt.onItsWayUntil(member.settings.now()));
      }
      boolean mayPass =
          isUnknownReply
              ? ++debt.unknownReplies <= ReleaseRetries.UNKNOWN_REPLY_REPEATS
              : failure != null && failure.isTransient();
      if (call.isSent() && !mayPass) {
        owed.remove(debt.keys, debt);
      }
    }
    if (call.isSent()) {
      member.retries.answered(this, failure != null);
    }
    ended(call);
  }

  private synchronized void doubt(LockKeys keys, Duration life, ContextView context) {
    Duration half = life.dividedBy(2);
    List<Duration> delays = List.of(half.compareTo(SOON) < 0 ? half : SOON, half, life);
    doubts += delays.size();
    delays.forEach(delay -> member.settings.after(delay, () -> releaseLate(keys, context)));
  }

  /** What an acquisition has taken that was delayed on its way. */
  private void releaseLate(LockKeys keys, ContextView context) {
    synchronized (this) {
      doubts--;
      if (!lease.isBusy()
          && !lease.isHolding(keys)
          && !owed.containsKey(keys)
          && !lease.quorum.isClosed) {
        var unused = owe(keys, Duration.ZERO, context);
      }
    }
    next();
  }

  /** Sends what is owed, once more; forgets what has expired. False if nothing is. */
  boolean sendOwed() {
    synchronized (this) {
      long now = member.settings.now();
      long life = member.settings.largestTtl().toNanos();
      owed.values().removeIf(debt -> lease.quorum.isClosed || debt.silence(now) >= life);
      owed.values().forEach(debt -> debt.isDue = true);
    }
    next();
    return owed() > 0;
  }

  /** Completes when the releases that were asked for are answered, or not in time. */
  synchronized Mono<Void> released() {
    return Mono.when(
        owed.values().stream()
            .flatMap(debt -> Stream.ofNullable(debt.call))
            .map(MemberCall::outcome)
            .toList());
  }

  /** Leaves to their ttl what is owed. */
  synchronized void forgive() {
    owed.clear();
  }

  synchronized int owed() {
    return owed.size();
  }

  /** Whether an acquisition whose answer was lost may have taken keys, or may yet. */
  synchronized boolean isInDoubt() {
    return doubts > 0;
  }

  /** Whether nothing is under way, owed or to be remembered. */
  synchronized boolean isIdle() {
    return underWay == null
        && waiting.isEmpty()
        && owed.isEmpty()
        && doubts == 0
        && lateReleaseUntil - member.settings.now() <= 0;
  }
}
