// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.reactor.CurrentLock;
import io.monolock.spring.transaction.Transactions;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;

/**
 * Runs a method that returns a future. Such a method may block before it returns, so it runs off
 * the locker's scheduler, and its lock lasts until it has returned even if the call is cancelled.
 */
final class FutureCall {

  private final LockedCall call;
  private final @Nullable Transactions transactions;
  private final Sinks.Empty<Void> returned = Sinks.empty();

  /** Set by whichever comes first: the start of the body or the end of the scope. */
  private final AtomicBoolean decided = new AtomicBoolean();

  private FutureCall(LockedCall call, @Nullable Transactions transactions) {
    this.call = call;
    this.transactions = transactions;
  }

  static Mono<Object> run(LockedCall call, @Nullable Transactions transactions) {
    Mono<Lock> acquisition =
        transactions == null
            ? call.locker().acquire(call.keys(), LockOptions.forScope(call.options()))
            : transactions.acquire(call.request(null));
    // flatMapMany subscribes to the scope even if the lock arrives after a cancellation.
    return Mono.fromDirect(acquisition.flatMapMany(new FutureCall(call, transactions)::scope));
  }

  /** Runs a fallback, which may block like the method. */
  static Mono<Object> runWithoutLock(LockedCall call) {
    return Mono.create(new FutureCall(call, null)::schedule);
  }

  private Mono<Object> scope(Lock lock) {
    Mono<Object> body =
        call.cancellation()
            .protect(Mono.create(this::schedule))
            .contextWrite(CurrentLock.with(call.locker(), lock));
    return lock.releaseAfter(body, returned.asMono())
        .doFinally(
            signal -> {
              if (decided.compareAndSet(false, true)) {
                returned.tryEmitEmpty();
              }
            });
  }

  private void schedule(MonoSink<Object> sink) {
    if (!decided.compareAndSet(false, true)) {
      sink.success();
      return;
    }
    Disposable.Swap subscription = Disposables.swap();
    sink.onCancel(subscription);
    try {
      // The task is never disposed, which would interrupt the method.
      Schedulers.boundedElastic().schedule(() -> invoke(sink, subscription));
    } catch (RuntimeException rejected) {
      returned.tryEmitEmpty();
      sink.error(rejected);
    }
  }

  private void invoke(MonoSink<Object> sink, Disposable.Swap subscription) {
    Mono<Object> work = Mono.defer(() -> subscription.isDisposed() ? Mono.empty() : proceed());
    try {
      // A cancellation that came during the method takes effect here, before the lock may end.
      subscription.update(
          Mono.from(transactions == null ? work : transactions.coverCommits(work))
              .doOnTerminate(returned::tryEmitEmpty)
              .subscribe(
                  sink::success, sink::error, sink::success, Context.of(sink.contextView())));
    } finally {
      returned.tryEmitEmpty();
    }
  }

  private Mono<Object> proceed() {
    try {
      return Mono.from(call.proceed());
    } catch (Throwable fatal) {
      return Mono.error(fatal);
    }
  }
}
