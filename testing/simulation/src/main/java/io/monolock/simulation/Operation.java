// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockOptions;
import io.monolock.simulation.check.Call;
import io.monolock.simulation.check.Call.Kind;
import io.monolock.simulation.check.Handle;
import io.monolock.store.LockKeys;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** What a caller does with a locker. */
enum Operation implements Caller.Action {
  /** Waits for a lock, uses it, gives it back. */
  ACQUIRE(8, context -> context.take(Kind.ACQUIRE, context.keys(), context.callOptions())),

  /** Tries once. */
  TRY_ACQUIRE(4, context -> context.take(Kind.TRY_ACQUIRE, context.keys(), context.callOptions())),

  /** Runs a body under a lock. */
  WITH_LOCK(6, context -> context.subscribe(context.scope(context.anyBody()), value -> {})),

  /** Runs a body of many elements under a lock, for a subscriber that demands as it likes. */
  WITH_LOCK_MANY(3, context -> context.subscribeSlowly(context.scopeOfMany(context.anyBody()))),

  /** Many wait for the same keys, and all leave at once. */
  CROWD(1, Operation::crowd),

  /** Goes on with a lock of another caller's. */
  ATTACH(1, Operation::attach),

  /** Looks at a key. */
  INSPECT(1, Operation::inspect),

  /** Frees a key by force. */
  FORCE_RELEASE(
      1,
      context -> {
        String key = context.keys().asList().get(0);
        context.watch(Kind.FORCE_RELEASE, LockKeys.of(key), context.locker().forceRelease(key));
      }),

  /** Closes the locker, at times while it is asked something; another process takes its place. */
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
        context.watch(Kind.CLOSE, context.keys(), context.locker().close());
        context.replaceProcess();
      });

  private final int weight;

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final Consumer<OperationContext> action;

  Operation(int weight, Consumer<OperationContext> action) {
    this.weight = weight;
    this.action = action;
  }

  /** How often it is done, compared with others. */
  int weight() {
    return weight;
  }

  /** Begins it; the context is told when it is done. */
  @Override
  public void run(OperationContext context) {
    action.accept(context);
  }

  private static void crowd(OperationContext context) {
    LockKeys keys = context.keys();
    CallOptions callOptions = context.callOptions();
    long stay = context.random().duration(5_000_000, 400_000_000);
    int size = 6 + context.random().below(15);
    for (int i = 0; i < size; i++) {
      context.takeFor(stay, keys, callOptions);
    }
    context.later(stay, context::done);
  }

  private static void attach(OperationContext context) {
    Handle other = context.someHandle();
    if (other == null) {
      context.done();
      return;
    }
    LockOptions callOptions = context.callOptions().options();
    boolean inItsMode = context.swarm().modes().size() == 1 || !context.random().oneIn(8);
    LockOptions options =
        (inItsMode ? CallOptions.in(other.mode(), callOptions, context.swarm()) : callOptions)
            .token(other.lock().token());
    LockKeys keys = LockKeys.of(other.lock().keys());
    AtomicReference<Handle> given = new AtomicReference<>();
    context.useWhatComes(
        context.watched(
            context.locker().attach(keys.asSet(), other.lock().token(), options),
            () -> context.call(Call.Kind.ATTACH, keys, new CallOptions(options, 0), null),
            given::set),
        given);
  }

  private static void inspect(OperationContext context) {
    String key = context.keys().asList().get(0);
    boolean all = context.swarm().modes().size() > 1 && context.random().oneIn(2);
    context.watch(
        Kind.INSPECT,
        LockKeys.of(key),
        all ? context.locker().holders(key).collectList() : context.locker().inspect(key));
  }
}
