// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.simulation.check.Call.Kind;
import io.monolock.simulation.check.Handle;
import io.monolock.store.LockKeys;
import java.util.function.Consumer;

/** What a caller does with a locker. */
enum Operation implements Caller.Action {
  /** Acquires a lock, uses it and releases it. */
  ACQUIRE(8, context -> context.take(Kind.ACQUIRE, context.keys(), context.callOptions())),

  /** Makes a single attempt. */
  TRY_ACQUIRE(4, context -> context.take(Kind.TRY_ACQUIRE, context.keys(), context.callOptions())),

  /** Runs a body under a lock. */
  WITH_LOCK(6, context -> context.subscribe(context.scope(context.anyBody()), value -> {})),

  /** Runs a multi-element body under a lock, for a subscriber with random demand. */
  WITH_LOCK_MANY(3, context -> context.subscribeSlowly(context.scopeOfMany(context.anyBody()))),

  /** Starts many waiters for the same keys, and cancels them all at once. */
  CROWD(1, Operation::crowd),

  /** Attaches to the lock of another caller. */
  ATTACH(1, Operation::attach),

  /** Inspects a key. */
  INSPECT(1, Operation::inspect),

  /** Force-releases a key. */
  FORCE_RELEASE(
      1,
      context -> {
        String key = context.keys().asList().get(0);
        context.recordCall(
            Kind.FORCE_RELEASE, LockKeys.of(key), context.locker().forceRelease(key));
      }),

  /** Closes the locker, sometimes with a call in flight. A new process replaces it. */
  CLOSE(
      1,
      context -> {
        if (!context.random().oneIn(3)) {
          context.done();
          return;
        }
        if (context.random().oneIn(2)) {
          inspect(context);
        }
        context.recordCall(Kind.CLOSE, context.keys(), context.locker().close());
        context.replaceProcess();
      }),
  /** Acquires a lock, and passes it to a caller in any process. */
  DETACH(4, Detach::start);

  private final int weight;

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final Consumer<OperationContext> action;

  Operation(int weight, Consumer<OperationContext> action) {
    this.weight = weight;
    this.action = action;
  }

  /** Returns the relative frequency of this operation. */
  int weight() {
    return weight;
  }

  /** Starts the operation, which calls {@link OperationContext#done} when it has finished. */
  @Override
  public void run(OperationContext context) {
    action.accept(context);
  }

  private static void crowd(OperationContext context) {
    LockKeys keys = context.keys();
    CallOptions callOptions = context.callOptions();
    long waitNanos = context.random().duration(5_000_000, 400_000_000);
    int size = 6 + context.random().below(15);
    for (int i = 0; i < size; i++) {
      context.acquireWithin(waitNanos, keys, callOptions);
    }
    context.later(waitNanos, context::done);
  }

  private static void attach(OperationContext context) {
    Handle other = context.recentHandle();
    if (other == null) {
      context.done();
      return;
    }
    LockOptions callOptions = context.callOptions().options();
    boolean sameMode = context.swarm().modes().size() == 1 || !context.random().oneIn(8);
    LockOptions options =
        (sameMode ? CallOptions.in(other.mode(), callOptions, context.swarm()) : callOptions)
            .token(other.lock().token());
    context.attach(other, options, context::useAndRelease);
  }

  private static void inspect(OperationContext context) {
    String key = context.keys().asList().get(0);
    boolean all = context.swarm().modes().size() > 1 && context.random().oneIn(2);
    context.recordCall(
        Kind.INSPECT,
        LockKeys.of(key),
        all ? context.locker().holders(key).collectList() : context.locker().inspect(key));
  }
}
