// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.function.Consumer;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;

/** The {@link Flux} counterpart of {@link DirectMono}. */
public final class DirectFlux<T> extends Flux<T> {

  private final Consumer<CoreSubscriber<? super T>> onSubscribe;

  public DirectFlux(Consumer<CoreSubscriber<? super T>> onSubscribe) {
    this.onSubscribe = onSubscribe;
  }

  @Override
  public void subscribe(CoreSubscriber<? super T> subscriber) {
    onSubscribe.accept(subscriber);
  }
}
