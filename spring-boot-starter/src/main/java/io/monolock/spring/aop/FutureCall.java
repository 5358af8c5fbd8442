// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.reactor.CurrentLock;
import java.util.concurrent.atomic.AtomicBoolean;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;

/**
 * Runs a method that returns a future. Such a method may block before it returns, so it runs off
 * the locker's scheduler, and its lock lasts until it has returned even if the call is cancelled.
 */
final class FutureCall {

  private final LockedCall call;
  private final Sinks.Empty<Void> returned = Sinks.empty();

  /** Set by whichever comes first: the start of the body or the end of the scope. */
  private final AtomicBoolean decided = new AtomicBoolean();

  private FutureCall(LockedCall call) {
    this.call = call;
  }

  static Mono<Object> run(LockedCall call) {
    // flatMapMany subscribes to the scope even if the lock arrives after a cancellation.
    return Mono.fromDirect(
        call.locker()
            .acquire(call.keys(), call.options())
            .flatMapMany(new FutureCall(call)::scope));
  }

  private Mono<Object> scope(Lock lock) {
    Mono<Object> body =
        Mono.create(this::schedule).contextWrite(CurrentLock.with(call.locker(), lock));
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
    Mono<Object> result;
    try {
      result = subscription.isDisposed() ? Mono.empty() : Mono.from(call.proceed());
    } catch (Throwable fatal) {
      result = Mono.error(fatal);
    }
    returned.tryEmitEmpty();
    subscription.update(result.subscribe(sink::success, sink::error, sink::success));
  }
}
