// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.util.function.Function;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.util.context.Context;

/**
 * Does for an asynchronous fallback what the lock's scope does for the method: it signals the
 * errors that Reactor treats as fatal, and logs one that comes after a cancellation.
 */
final class FallbackCall extends BaseSubscriber<Object> {

  private static final Logger LOG = LoggerFactory.getLogger(FallbackCall.class);

  private final LockedCall call;
  private final FluxSink<Object> caller;

  private FallbackCall(LockedCall call, FluxSink<Object> caller) {
    this.call = call;
    this.caller = caller;
  }

  static Flux<Object> run(LockedCall call, Function<LockedCall, Publisher<Object>> start) {
    return Flux.create(
        caller -> {
          try {
            if (!caller.isCancelled()) {
              start.apply(call).subscribe(new FallbackCall(call, caller));
            }
          } catch (Throwable fatal) {
            caller.error(fatal);
          }
        });
  }

  @Override
  public Context currentContext() {
    return Context.of(caller.contextView());
  }

  @Override
  protected void hookOnSubscribe(Subscription subscription) {
    caller.onCancel(this::cancel);
    caller.onRequest(this::request);
  }

  @Override
  protected void hookOnNext(Object value) {
    caller.next(value);
  }

  @Override
  protected void hookOnComplete() {
    caller.complete();
  }

  @Override
  protected void hookOnError(Throwable error) {
    if (caller.isCancelled()) {
      LOG.warn("{}: the fallback failed after it was cancelled", call.method(), error);
    } else {
      caller.error(error);
    }
  }
}
