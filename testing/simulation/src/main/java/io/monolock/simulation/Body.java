// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.Lock;
import io.monolock.simulation.check.BodyRun;
import io.monolock.simulation.check.Call;
import io.monolock.simulation.check.Handle;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** What runs under a lock. */
enum Body {
  VALUE((context, lock) -> context.delay().thenReturn("value")),
  EMPTY((context, lock) -> context.delay().then(Mono.empty())),
  FAILS(
      (context, lock) ->
          context.delay().then(Mono.error(new IllegalStateException("a body fails")))),

  /** Throws instead of giving a publisher. */
  THROWS(
      (context, lock) -> {
        throw new IllegalStateException("a body that throws");
      }),

  /** Throws a checked exception when it is subscribed. */
  THROWS_SNEAKILY((context, lock) -> Flux.defer(Sneaky::rethrow)),

  /** Does not end by itself. */
  NEVER((context, lock) -> Flux.never()),

  /** Goes on though it is cancelled. */
  IGNORES_CANCEL((context, lock) -> context.regardless("late")),

  /** Keeps its thread for a while. */
  BLOCKS((context, lock) -> context.delay().doOnNext(any -> context.block()).thenReturn("blocked")),

  /** Some elements, each after a while. */
  MANY(
      (context, lock) ->
          Flux.range(0, context.few()).concatMap(i -> context.delay().thenReturn(i))),

  /** All elements from inside of their request. */
  AT_ONCE((context, lock) -> Flux.range(0, context.few())),

  /** Each element from inside of the signal of the one before. */
  FEEDS_ITSELF((context, lock) -> feedback(context.few())),

  /** Gives the lock back by itself, and goes on. */
  RELEASES(
      (context, lock) ->
          context.delay().then(context.release(lock)).then(context.delay()).thenReturn("released")),

  /** Takes another lock while it has this one. */
  NESTS((context, lock) -> context.nested().onErrorComplete().then(Mono.just("nested")));

  @SuppressWarnings("ImmutableEnumChecker") // a lambda without state
  private final BiFunction<OperationContext, Lock, Publisher<?>> work;

  Body(BiFunction<OperationContext, Lock, Publisher<?>> work) {
    this.work = work;
  }

  private static Flux<Integer> feedback(int size) {
    return Flux.defer(
        () -> {
          Sinks.Many<Integer> sink = Sinks.many().unicast().onBackpressureBuffer();
          sink.tryEmitNext(1);
          return sink.asFlux().doOnNext(i -> next(sink, i, size));
        });
  }

  private static void next(Sinks.Many<Integer> sink, int i, int size) {
    if (i < size) {
      sink.tryEmitNext(i + 1);
    } else {
      sink.tryEmitComplete();
    }
  }

  /** The body of a scope that ends with the first element. */
  Mono<Object> single(OperationContext context, Call call, Lock lock) {
    return run(context, call, lock, () -> work.apply(context, lock), true).singleOrEmpty();
  }

  /** The body of one scope, of which is written down what it does. */
  Flux<Object> run(OperationContext context, Call call, Lock lock) {
    return run(context, call, lock, () -> work.apply(context, lock), false);
  }

  /** Runs any work as a body, and records what it does. */
  static Flux<Object> run(
      OperationContext context, Call call, Lock lock, Supplier<Publisher<?>> work, boolean single) {
    Handle handle = context.remember(context.checker().delivered(lock, call));
    BodyRun run = context.checker().begins(call, handle);
    Flux<Object> publisher;
    try {
      publisher = Flux.from(work.get()).cast(Object.class);
    } catch (RuntimeException e) {
      context.checker().bodyEnded(run, e);
      throw e;
    }
    return (single ? publisher.take(1) : publisher)
        .doOnNext(run::emitted)
        .doOnError(e -> context.checker().bodyEnded(run, e))
        .doOnComplete(() -> context.checker().bodyEnded(run, null))
        .doOnCancel(() -> context.checker().bodyCancelled(run));
  }
}
