// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/** Prepares the context of the publishers and tasks that the engine runs for its subscribers. */
public final class Contexts {

  private static final Logger LOG = LoggerFactory.getLogger(Contexts.class);

  // A method reference would fail to link here, outside the try block, if the method were gone.
  private static final UnaryOperator<Context> ERROR_STOP =
      errorStopOf(mono -> mono.onErrorStop(), LOG::warn);

  private Contexts() {}

  /**
   * Turns off a downstream {@code onErrorContinue}, which would make a store or a retry spec drop
   * the error that the engine is waiting for.
   */
  public static Context withErrorStop(Context context) {
    return ERROR_STOP.apply(context);
  }

  /**
   * Runs an action that schedules a task for many callers. With automatic context propagation, the
   * task would otherwise get the thread-locals of whichever caller happens to start it.
   */
  static void withoutThreadLocals(Runnable action) {
    if (CallbackExecutor.hasSchedulerHooks()) {
      Mono.fromRunnable(action)
          .contextWrite(UnaryOperator.identity())
          .subscribe(null, e -> LOG.error("Could not schedule a task", e));
    } else {
      action.run();
    }
  }

  /** Reactor does not publish the key that {@code onErrorStop} writes, so this observes it. */
  static UnaryOperator<Context> errorStopOf(
      UnaryOperator<Mono<Object>> onErrorStop, Consumer<String> warn) {
    String cause = "it writes no context entry";
    try {
      ContextView entry = contextAbove(onErrorStop);
      if (!entry.isEmpty()) {
        Object key = entry.stream().findAny().orElseThrow().getKey();
        return context -> context.hasKey(key) ? context.putAll(entry) : context;
      }
    } catch (RuntimeException | LinkageError e) {
      cause = e.toString();
    }
    warn.accept(
        "Cannot use onErrorStop in this version of Reactor ("
            + cause
            + "). A downstream onErrorContinue may hide store errors and delay lock calls until"
            + " they time out. Avoid onErrorContinue after lock calls, or use a Reactor version"
            + " that this Monolock release supports.");
    return UnaryOperator.identity();
  }

  private static ContextView contextAbove(UnaryOperator<Mono<Object>> operator) {
    ContextView[] seen = {Context.empty()};
    operator
        .apply(new DirectMono<>(subscriber -> seen[0] = subscriber.currentContext()))
        .subscribe(null, neverSignalled -> {});
    return seen[0];
  }
}
