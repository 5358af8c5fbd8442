// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.function.Consumer;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;

/** A {@link Mono} that passes each subscriber to a function, with no operator in between. */
public final class DirectMono<T> extends Mono<T> {

  private final Consumer<CoreSubscriber<? super T>> onSubscribe;

  public DirectMono(Consumer<CoreSubscriber<? super T>> onSubscribe) {
    this.onSubscribe = onSubscribe;
  }

  @Override
  public void subscribe(CoreSubscriber<? super T> subscriber) {
    onSubscribe.accept(subscriber);
  }
}
