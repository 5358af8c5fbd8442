// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import reactor.util.context.Context;
import reactor.util.context.ContextView;

/** Prepares a subscriber's context for publishers that the engine subscribes to on its behalf. */
public final class Contexts {

  /** What {@code onErrorStop} writes. Reactor does not publish the entry's key. */
  private static final ContextView ERROR_STOP = contextOfOnErrorStop();

  private static final Object ERROR_STRATEGY = ERROR_STOP.stream().findAny().orElseThrow().getKey();

  private Contexts() {}

  /**
   * Turns off a downstream {@code onErrorContinue}, which would make a store or a retry spec drop
   * the error that the engine is waiting for.
   */
  public static Context withErrorStop(Context context) {
    return context.hasKey(ERROR_STRATEGY) ? context.putAll(ERROR_STOP) : context;
  }

  private static ContextView contextOfOnErrorStop() {
    ContextView[] seen = {Context.empty()};
    new DirectMono<>(subscriber -> seen[0] = subscriber.currentContext())
        .onErrorStop()
        .subscribe(null, neverSignalled -> {});
    return seen[0];
  }
}
