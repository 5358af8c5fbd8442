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

/** The kinds of work that run under a lock. */
enum Body {
  VALUE((context, lock) -> context.delay().thenReturn("value")),
  EMPTY((context, lock) -> context.delay().then(Mono.empty())),
  FAILS(
      (context, lock) ->
          context.delay().then(Mono.error(new IllegalStateException("a body fails")))),

  /** Throws instead of returning a publisher. */
  THROWS(
      (context, lock) -> {
        throw new IllegalStateException("a body that throws");
      }),

  /** Throws a checked exception on subscription. */
  THROWS_CHECKED((context, lock) -> Flux.defer(Sneaky::rethrow)),

  /** Never terminates. */
  NEVER((context, lock) -> Flux.never()),

  /** Keeps running after cancellation. */
  IGNORES_CANCEL((context, lock) -> context.emitIgnoringCancel("late")),

  /** Blocks its thread for a while. */
  BLOCKS((context, lock) -> context.delay().doOnNext(any -> context.block()).thenReturn("blocked")),

  /** Emits several elements, each after a delay. */
  MANY(
      (context, lock) ->
          Flux.range(0, context.elementCount()).concatMap(i -> context.delay().thenReturn(i))),

  /** Emits all elements synchronously, inside {@code request}. */
  SYNCHRONOUS((context, lock) -> Flux.range(0, context.elementCount())),

  /** Emits each element from inside the {@code onNext} of the previous one. */
  EMITS_REENTRANTLY((context, lock) -> feedback(context.elementCount())),

  /** Releases the lock itself and keeps running. */
  RELEASES(
      (context, lock) ->
          context.delay().then(context.release(lock)).then(context.delay()).thenReturn("released")),

  /** Acquires a nested lock. */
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

  /** Runs this body up to its first element, and records its signals. */
  Mono<Object> single(OperationContext context, Call call, Lock lock) {
    return run(context, call, lock, () -> work.apply(context, lock), true).singleOrEmpty();
  }

  /** Runs this body and records its signals. */
  Flux<Object> run(OperationContext context, Call call, Lock lock) {
    return run(context, call, lock, () -> work.apply(context, lock), false);
  }

  /** Runs arbitrary work as a body, and records its signals. */
  static Flux<Object> run(
      OperationContext context, Call call, Lock lock, Supplier<Publisher<?>> work, boolean single) {
    Handle handle = context.remember(context.checker().delivered(lock, call));
    BodyRun run = context.checker().onBodyStarted(call, handle);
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
