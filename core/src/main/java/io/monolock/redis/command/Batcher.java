// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.command;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;

/**
 * Combines concurrent calls into one script. A call that arrives while no other is unanswered is
 * sent at once. Later calls of the same group are collected until an executor flushes them.
 *
 * @param <R> the parameters of one call
 * @param <T> the result of one call
 */
public final class Batcher<R, T> {

  /** Bounds the time for which one script blocks Redis, and the size of Lua's stack. */
  static final int MAX_BATCH = 128;

  /** Bounds the permits that one script writes, as {@code MAX_WRITTEN} in holders.lua does. */
  public static final int MAX_WEIGHT = 16_384;

  private static final class Batch<R, T> {
    private final List<Call<R, T>> calls = new ArrayList<>();
    private int weight;

    boolean hasRoomFor(int more) {
      return calls.size() < MAX_BATCH && weight + more <= MAX_WEIGHT;
    }
  }

  private record Call<R, T>(R request, MonoSink<Mono<T>> sink) {}

  private final Function<R, Mono<T>> sendOne;
  private final Function<List<R>, Mono<List<Mono<T>>>> sendAll;
  private final AtomicInteger unanswered = new AtomicInteger();
  private final Map<Object, Batch<R, T>> collected = new HashMap<>(); // guarded by this

  /**
   * @param sendAll emits the outcome of each request, which may be another call
   */
  public Batcher(Function<R, Mono<T>> sendOne, Function<List<R>, Mono<List<Mono<T>>>> sendAll) {
    this.sendOne = sendOne;
    this.sendAll = sendAll;
  }

  /**
   * Makes a call. As with any store call, it may take effect even if it is cancelled.
   *
   * @param group equal for calls that may be combined
   * @param weight the permits of its holder
   * @param flusher runs the flush if this call starts a batch
   */
  public Mono<T> call(Object group, R request, int weight, Executor flusher) {
    return Mono.using(
        unanswered::getAndIncrement,
        others ->
            others == 0
                ? sendOne.apply(request)
                : Mono.<Mono<T>>create(
                        sink -> collect(group, new Call<>(request, sink), weight, flusher))
                    .flatMap(Function.identity()),
        others -> unanswered.decrementAndGet());
  }

  private void collect(Object group, Call<R, T> call, int weight, Executor flusher) {
    Batch<R, T> batch;
    boolean isFirst;
    synchronized (this) {
      batch =
          collected.compute(
              group,
              (same, open) -> open != null && open.hasRoomFor(weight) ? open : new Batch<>());
      isFirst = batch.calls.isEmpty();
      batch.calls.add(call);
      batch.weight += weight;
    }
    if (isFirst) {
      flusher.execute(() -> flush(group, batch));
    }
  }

  private void flush(Object group, Batch<R, T> full) {
    synchronized (this) {
      collected.remove(group, full);
    }
    List<Call<R, T>> batch = full.calls;
    Call<R, T> first = batch.get(0);
    if (batch.size() == 1) {
      first.sink.success(Mono.defer(() -> sendOne.apply(first.request)));
      return;
    }
    Disposable unused =
        Mono.defer(() -> sendAll.apply(batch.stream().map(Call::request).toList()))
            .contextWrite(first.sink.contextView())
            .subscribe(
                outcomes -> {
                  for (int i = 0; i < batch.size(); i++) {
                    batch.get(i).sink.success(outcomes.get(i));
                  }
                },
                // An error is passed as a value, which a cancelled sink drops silently.
                error -> batch.forEach(call -> call.sink.success(Mono.error(error))));
  }
}
