// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.blocking.Internals;
import io.monolock.internal.adapter.GrantedLock;
import io.monolock.internal.adapter.LockedRequest;
import io.monolock.reactor.CurrentLock;
import io.monolock.reactor.LockOperators;
import io.monolock.reactor.internal.ReenteredLock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;

/**
 * A locked call inside a transaction.
 *
 * <p>The call passes the transaction's {@link CallGate}, and {@link LockCollector} makes it a user
 * of the locks that it needs. The method runs in a reentrant scope of those locks, which acquires
 * and releases only the keys that the transaction does not keep.
 *
 * <p>A cancellation can overtake any step. A call therefore enters the gate before it can be
 * cancelled, and once it has ended it gives back at once whatever still reaches it.
 */
final class TransactionCall {

  private enum State {
    ACQUIRING,
    /** Has all the locks that the transaction keeps. */
    PREPARED,
    RUNNING,
    ENDED
  }

  private static final Duration SHORTEST_TTL = Duration.ofMillis(10);

  private final LockRequest request;
  private final Participation participation;
  private final CallerTransactions caller;
  private final TransactionLocks transaction;
  private final Predicate<TransactionCall> isEnclosing;
  private final LockCollector collector;
  private final long startedAt = System.nanoTime();

  private volatile State state = State.ACQUIRING; // written under this
  private final List<TransactionLock> locks = new ArrayList<>(); // guarded by this
  private volatile CompletableFuture<?> workStopped = CompletableFuture.completedFuture(null);

  TransactionCall(
      LockRequest request,
      Participation participation,
      CallerTransactions caller,
      Predicate<TransactionCall> isEnclosing) {
    this.request = request;
    this.participation = participation;
    this.caller = caller;
    this.transaction = Objects.requireNonNullElseGet(caller.current(), TransactionLocks::none);
    this.isEnclosing = isEnclosing;
    this.collector = new LockCollector(this, transaction);
  }

  LockRequest request() {
    return request;
  }

  Participation participation() {
    return participation;
  }

  // Running the method

  <T extends @Nullable Object, E extends Throwable> T run(
      BlockingLocker blocking, List<TransactionLock> borrowed, BlockingLocker.Body<T, E> body)
      throws E {
    try {
      borrowed.forEach(collector::borrow);
      LockOptions options = LockOptions.forScope(request.options().finishOnCancel(true));
      Flux<Lock> acquisition =
          inLocks(
              enterGate().thenMany(collector.collect()),
              locker ->
                  locker
                      .acquire(request.keys(), withRemainingWait(options))
                      .doOnNext(this::allowDetaching));
      T result =
          Internals.withLockFrom(
              blocking,
              request.keys(),
              Mono.fromDirect(acquisition),
              lock -> {
                move(State.PREPARED, State.RUNNING);
                return body.run(lock);
              });
      BlockingSteps.await(endAndReportLoss());
      return result;
    } catch (Throwable failure) {
      onFailure(failure);
      throw failure;
    } finally {
      BlockingSteps.await(end());
    }
  }

  /** Lets a direct call's body keep its keys beyond the commit, as it can without a transaction. */
  private void allowDetaching(Lock lock) {
    List<Lock> handles = handles();
    if (request.declaration() == null
        && participation.retention() != null
        && lock instanceof ReenteredLock reentered
        && handles.stream().allMatch(GrantedLock.class::isInstance)) {
      reentered.keepThrough(
          time ->
              Flux.fromIterable(handles)
                  .concatMap(handle -> keep((GrantedLock) handle, time))
                  .onErrorStop()
                  .all(kept -> kept)
                  .onErrorReturn(LockLostException.class, false));
    }
  }

  /** The extension has the store confirm the time, which the later release then preserves. */
  private Mono<Boolean> keep(GrantedLock handle, Duration time) {
    List<String> keys = handle.keys().stream().filter(request.keys()::contains).toList();
    return handle
        .extend(keys, TransactionLock.longer(time, SHORTEST_TTL))
        .then(Mono.fromSupplier(() -> handle.holdAtLeastFor(keys, time)));
  }

  Flux<Object> run(Publisher<Object> work, ReactiveCommits commits) {
    Flux<Object> body =
        Flux.defer(() -> move(State.PREPARED, State.RUNNING) ? work : Flux.empty())
            .contextWrite(
                context -> context.delete(LockRequest.class).put(TransactionCall.class, this));
    // The locker would cancel the method later or, under the transaction's locks, not at all. It
    // must stop before the caller rolls back, but its scope must not take that for a completion.
    Sinks.Empty<Void> cancelling = Sinks.empty();
    Sinks.Empty<Void> cancelled = Sinks.empty();
    AtomicBoolean completed = new AtomicBoolean();
    Flux<Object> cancellable =
        CancellationGuard.guard(
                body,
                commits,
                !transaction.isReadOnly(),
                pending -> locks().forEach(held -> held.releaseOnlyAfter(pending)))
            .doOnComplete(() -> completed.set(true))
            .takeUntilOther(cancelling.asMono())
            .concatWith(Mono.defer(() -> completed.get() ? Mono.empty() : cancelled.asMono()));
    return scope(work instanceof Mono ? cancellable.singleOrEmpty() : cancellable)
        .doOnCancel(cancelling::tryEmitEmpty)
        .doFinally(signal -> cancelled.tryEmitEmpty());
  }

  /** Ends the call before the terminal signal, on which the caller may start its next call. */
  private Flux<Object> scope(Publisher<Object> body) {
    Flux<Void> locks =
        body instanceof Mono
            ? collector.collect()
            : collector.collect().contextWrite(LockedRequest::forStream);
    return Flux.usingWhen(
        Mono.fromCallable(this::enterGate),
        admission ->
            inLocks(
                    admission.thenMany(locks),
                    locker ->
                        LockOperators.locked(
                                locker, request.keys(), withRemainingWait(request.options()))
                            .apply(body))
                .concatWith(Mono.defer(this::endAndReportLoss).then(Mono.empty()))
                .doOnError(this::onFailure),
        admission -> end());
  }

  private Mono<Void> enterGate() {
    return transaction.gate().enter(this, request.options().waitAtMost());
  }

  private <T> Flux<T> inLocks(Flux<Void> collection, Function<ReactiveLocker, Publisher<T>> scope) {
    return collection
        .thenMany(Flux.defer(() -> openScope(scope)))
        .onErrorMap(
            LockNotAcquiredException.class,
            busy -> state == State.RUNNING || request.mayBeSkipped() ? busy : caller.explain(busy))
        .contextWrite(Context.of(LockRequest.class, request));
  }

  private List<Lock> handles() {
    return locks().stream().flatMap(held -> held.handlesFor(request.keys()).stream()).toList();
  }

  private <T> Flux<T> openScope(Function<ReactiveLocker, Publisher<T>> scope) {
    if (!move(State.ACQUIRING, State.PREPARED)) {
      return Flux.never(); // The subscriber has cancelled.
    }
    transaction.gate().admitWaitingCalls();
    List<Lock> handles = handles();
    return Flux.from(scope.apply(handles.isEmpty() ? request.locker() : request.reentrantLocker()))
        .contextWrite(
            outer -> {
              Context context = outer;
              for (Lock handle : handles) {
                context = CurrentLock.with(request.locker(), handle).apply(context);
              }
              return context;
            });
  }

  /** The loss is signalled outside the method's transaction advice, so a caller could catch it. */
  private void onFailure(Throwable failure) {
    if (participation.transactional() && state == State.RUNNING) {
      Stream.concat(Stream.of(failure), Stream.of(failure.getSuppressed()))
          .filter(e -> e instanceof LockLostException || e instanceof LockerClosedException)
          .findFirst()
          .ifPresent(loss -> transaction.veto((LockException) loss));
    }
  }

  // State

  private synchronized boolean move(State from, State to) {
    boolean moves = state == from;
    if (moves) {
      state = to;
    }
    return moves;
  }

  /** Keeps the locks, and the call's place in the gate, for work that outlives the call. */
  void onWorkStopping(CompletableFuture<?> end) {
    workStopped = end;
    locks().forEach(held -> held.outlast(end));
  }

  void keepUntilCommit() {
    locks().forEach(TransactionLock::keepUntilCommit);
  }

  boolean hasEnded() {
    return state == State.ENDED;
  }

  /** Ends a call that has succeeded, and fails if a release that this starts finds a key gone. */
  private Mono<Void> endAndReportLoss() {
    List<TransactionLock> used = locks();
    return end().then(TransactionLock.reportLossAtRelease(used));
  }

  /** Leaves the locks and the gate, and returns the releases that this starts. Idempotent. */
  private Mono<Void> end() {
    List<TransactionLock> used;
    synchronized (this) {
      state = State.ENDED;
      used = locks();
      locks.clear();
    }
    used.forEach(this::leave);
    var unused = workStopped.thenRun(() -> transaction.gate().leave(this));
    return Mono.when(used.stream().map(TransactionLock::awaitRelease).toList());
  }

  /** Records a lock of which this call has become a user, or leaves it if the call has ended. */
  void use(TransactionLock held, Participation retainedFor) {
    synchronized (this) {
      if (state != State.ENDED) {
        held.retainFor(retainedFor);
        locks.add(held);
        return;
      }
    }
    leave(held);
  }

  private void leave(TransactionLock held) {
    held.leave(this);
    transaction.removeIfReleased(held);
  }

  synchronized List<TransactionLock> locks() {
    return List.copyOf(locks);
  }

  // Waiting

  LockOptions withRemainingWait(LockOptions options) {
    LockOptions rest = options.waitAtMost(remainingWait());
    // A call that has used up its wait must not begin a wait for the store.
    return request.options().waitAtMost().isZero() ? rest : rest.waitForStore(Duration.ZERO);
  }

  Duration remainingWait() {
    return TransactionLock.longer(Duration.ZERO, request.options().waitAtMost().minus(waited()));
  }

  private Duration waited() {
    return Duration.ofNanos(System.nanoTime() - startedAt);
  }

  LockNotAcquiredException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(new TreeSet<>(request.keys()), 0, waited(), retryAfter);
  }

  boolean mustWaitFor(TransactionCall running) {
    if (!request.reentrantLocker().equals(running.request.reentrantLocker())
        || Collections.disjoint(request.keys(), running.request.keys())
        || isNestedIn(running)) {
      return false;
    }
    // A second reader waits only to reuse the first one's lock. Its own could queue behind a
    // writer that is waiting for this transaction.
    return !(request.isShared() && running.request.isShared())
        || (running.state == State.ACQUIRING && !request.options().waitAtMost().isZero());
  }

  boolean isNestedIn(TransactionCall other) {
    return isEnclosing.test(other);
  }
}
