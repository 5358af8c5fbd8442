// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Call.Kind;
import io.monolock.simulation.check.Handle;
import io.monolock.store.LockKeys;
import java.time.Duration;

/** What a caller does with a lock before or after releasing it. */
enum Use {
  HOLD((context, handle, then) -> context.later(context.holdTime(), then)),

  EXTEND(
      (context, handle, then) -> {
        Duration ttl = context.random().pick(context.swarm().ttls());
        context.recordCall(Kind.EXTEND, handle, handle.lock().extend(ttl), then);
      }),

  /** Extends some of the keys without waiting for the result. */
  EXTEND_SOME(
      (context, handle, then) -> {
        LockKeys some = context.random().some(handle.lock().keys());
        Duration ttl = context.random().pick(context.swarm().ttls());
        context.recordCall(Kind.EXTEND, handle, handle.lock().extend(some.asSet(), ttl), () -> {});
        then.run();
      }),

  KEEP_ALIVE(
      (context, handle, then) ->
          context.recordCallFor(
              context.holdTime(), Kind.KEEP_ALIVE, handle, handle.lock().keepAlive(), then)),

  WHILE_HELD(
      (context, handle, then) ->
          context.recordCall(
              Kind.WHILE_HELD,
              handle,
              handle.lock().whileHeld(context.delay().thenReturn("held")),
              then)),

  TTL((context, handle, then) -> context.recordCall(Kind.TTL, handle, handle.lock().ttl(), then));

  /** The implementation of a use. It runs {@code then} when the caller may continue. */
  interface Action {
    void apply(OperationContext context, Handle handle, Runnable then);
  }

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final Action action;

  Use(Action action) {
    this.action = action;
  }

  void apply(OperationContext context, Handle handle, Runnable then) {
    action.apply(context, handle, then);
  }
}
