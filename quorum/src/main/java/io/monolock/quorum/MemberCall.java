// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.TIMEOUT;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;

import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * One call to one member. There is an outcome within the time limit, which begins before the call
 * is sent. A call that is not sent by then never is. One that is sent is never cancelled: its end,
 * an answer or a failure, may come later than the outcome; or it is given up for lost.
 */
final class MemberCall<A> {

  private static final String BLOCKED =
      "timed out behind an earlier call with the same owner token";

  final Member member;
  final Context context;
  private final Duration timeout;
  private final long begunAt;
  private final Supplier<Mono<A>> request;
  private final Sinks.Empty<Void> outcome = Sinks.empty();
  private final Sinks.Empty<Void> end = Sinks.empty();

  // all guarded by this
  private boolean isSent;
  private boolean isOver;
  private boolean isLate;
  private @Nullable A answer;
  private @Nullable StoreFailure failure;
  private Disposable timer = Disposables.disposed();

  private MemberCall(Member member, Supplier<Mono<A>> request, ContextView context) {
    this.member = member;
    this.timeout = member.timeout();
    this.begunAt = member.settings.now();
    this.request = request;
    this.context = Context.of(context);
  }

  /** A call whose time limit begins now, to be sent now or later. */
  static <A> MemberCall<A> begin(Member member, Supplier<Mono<A>> request, ContextView context) {
    MemberCall<A> call = new MemberCall<>(member, request, context);
    call.arm(call.timeout, call::timeOut);
    return call;
  }

  /** Sends it, unless it has come to its end before, or its time has. */
  MemberCall<A> send() {
    if (member.settings.now() - begunAt >= timeout.toNanos()) {
      drop(BLOCKED); // by a process that stood still the timer may not have run yet
    }
    synchronized (this) {
      if (isOver) {
        return this;
      }
      isSent = true;
    }
    Mono.defer(request)
        .single()
        .onErrorMap(e -> e instanceof StoreFailure ? e : unexpected("failed unexpectedly: " + e, e))
        .contextWrite(context)
        .subscribe(answer -> end(answer, null, true), e -> end(null, (StoreFailure) e, true));
    return this;
  }

  private StoreFailure unexpected(String what, @Nullable Throwable cause) {
    return member.failure(UNKNOWN_OUTCOME, what, cause);
  }

  /** Ends it if it is not sent yet. */
  void drop(String why) {
    end(null, member.failure(UNAVAILABLE, why, null), false);
  }

  /** Completes within the time limit. */
  Mono<Void> outcome() {
    return outcome.asMono();
  }

  /** Runs the action when the call has come to its end. */
  void whenOver(Runnable action) {
    end.asMono().subscribe(null, null, action);
  }

  synchronized boolean isSent() {
    return isSent;
  }

  synchronized boolean isOver() {
    return isOver;
  }

  /** The answer, if it has come, in time or not. */
  synchronized @Nullable A answer() {
    return answer;
  }

  /** Why there is no answer, or none yet; null if there is one. */
  synchronized @Nullable StoreFailure failure() {
    return isOver ? failure : late();
  }

  private StoreFailure late() {
    return member.failure(TIMEOUT, "has not answered within " + timeout.toMillis() + " ms", null);
  }

  /** Whether it may have taken effect, or may yet, without an answer. */
  boolean isInDoubt() {
    StoreFailure failure = failure();
    return failure != null && failure.isInDoubt();
  }

  private void arm(Duration delay, Runnable action) {
    Disposable next = member.settings.after(delay.isNegative() ? Duration.ZERO : delay, action);
    synchronized (this) {
      if (!isOver) {
        timer = next;
        return;
      }
    }
    next.dispose();
  }

  /** Whether its timeout includes extra time to open a connection. */
  boolean isConnecting() {
    return timeout.compareTo(member.settings.memberTimeout()) > 0;
  }

  /** Reports a timeout now, unless there is an outcome. A late answer is still received. */
  void stopWaiting() {
    synchronized (this) {
      if (isOver || isLate) {
        return;
      }
      isLate = true;
    }
    member.met(late(), begunAt);
    drop(BLOCKED);
    outcome.tryEmitEmpty();
  }

  private void timeOut() {
    stopWaiting();
    arm(QuorumSettings.TIMEOUT.minus(timeout), this::overdue);
  }

  private void overdue() {
    arm(
        QuorumSettings.TIMEOUT,
        () -> end(null, unexpected("did not answer, and the call was abandoned", null), true));
    var unused = member.store.overdue(QuorumSettings.TIMEOUT);
  }

  private void end(@Nullable A answer, @Nullable StoreFailure failure, boolean evenIfSent) {
    boolean isInTime;
    synchronized (this) {
      if (isOver || (isSent && !evenIfSent)) {
        return;
      }
      isOver = true;
      this.answer = answer;
      this.failure = failure;
      timer.dispose();
      isInTime = isSent && !isLate;
    }
    if (isInTime) {
      member.met(failure, begunAt);
    }
    end.tryEmitEmpty();
    outcome.tryEmitEmpty();
  }
}
