// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.engine.runtime.DirectMono;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/**
 * Signals what the downstream throws from {@code onNext}. Reactor's operators rethrow fatal errors
 * such as {@link LinkageError}, which would leave the subscriber without a terminal signal.
 */
final class FatalErrorSubscriber<T> implements CoreSubscriber<T> {

  private final CoreSubscriber<? super T> downstream;
  private boolean failed;

  static <T> Mono<T> wrap(Mono<T> source) {
    return new DirectMono<>(subscriber -> source.subscribe(new FatalErrorSubscriber<>(subscriber)));
  }

  private FatalErrorSubscriber(CoreSubscriber<? super T> downstream) {
    this.downstream = downstream;
  }

  @Override
  public Context currentContext() {
    return downstream.currentContext();
  }

  @Override
  public void onSubscribe(Subscription subscription) {
    downstream.onSubscribe(subscription);
  }

  @Override
  public void onNext(T value) {
    try {
      downstream.onNext(value);
    } catch (Throwable e) {
      failed = true;
      downstream.onError(e);
    }
  }

  @Override
  public void onError(Throwable error) {
    downstream.onError(error);
  }

  @Override
  public void onComplete() {
    if (!failed) {
      downstream.onComplete();
    }
  }
}
