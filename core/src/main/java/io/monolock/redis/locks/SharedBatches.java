// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static io.monolock.redis.command.KeyNames.ABOUT;
import static io.monolock.redis.command.KeyNames.HOLDERS;
import static io.monolock.redis.command.KeyNames.OVERFLOW;
import static io.monolock.redis.command.KeyNames.QUEUE;
import static io.monolock.redis.command.ScriptReplies.waited;

import io.monolock.redis.command.Batcher;
import io.monolock.redis.command.ExtensionBatches;
import io.monolock.redis.command.ScriptReplies;
import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.waiting.ParkedAttempts;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * Sends the calls in shared mode that can be combined. Acquisitions and releases of one key are
 * collected only until the connection's event loop would have written them anyway.
 */
final class SharedBatches {

  private static final LuaScript ACQUIRE_READERS = LuaScript.load("acquire_readers");
  private static final LuaScript RELEASE = LuaScript.load("release_shared");
  private static final ExtensionBatches.Scripts EXTEND =
      ExtensionBatches.Scripts.load("extend_shared");

  private record Reader(AcquireRequest request, Supplier<Mono<Grant>> alone) {}

  private record Release(LockKeys keys, String token, int permits, int weight, String keepFor) {}

  private final ScriptSender scripts;
  private final ParkedAttempts parked;
  private final ExtensionBatches extensions;
  private final WeightThrottle throttle = new WeightThrottle();
  private final Batcher<Reader, Grant> readers =
      new Batcher<>(reader -> reader.alone.get(), this::admitAll);
  private final Batcher<Release, Boolean> releases =
      new Batcher<>(this::releaseOne, this::releaseAll);

  SharedBatches(ScriptSender scripts, ParkedAttempts parked, Scheduler scheduler) {
    this.scripts = scripts;
    this.parked = parked;
    this.extensions = new ExtensionBatches(scripts, scheduler, EXTEND, HOLDERS, ABOUT);
  }

  /** Delays a call of a weighted holder while others keep its server busy. */
  <T> Mono<T> throttled(LockKeys keys, int weight, Supplier<Mono<T>> call) {
    return weight == 1
        ? call.get()
        : throttle.limit(
            scripts.keyNames().slotOf(keys), (long) weight * keys.size(), Mono.defer(call));
  }

  /**
   * Acquires a read lock.
   *
   * @param alone the ordinary acquisition, for a reader that is not admitted with others
   */
  Mono<Grant> acquireReader(AcquireRequest request, Supplier<Mono<Grant>> alone) {
    Turn turn = request.turn();
    boolean isSimple =
        request.keys().size() == 1
            && !request.fenced()
            && (turn == null || !turn.hasPlace())
            && !scripts.isMember();
    Executor flusher = isSimple ? scripts.beforeNextWrite(request.keys()) : null;
    return flusher == null
        ? alone.get()
        : readers.call(request.keys(), new Reader(request, alone), 1, flusher);
  }

  private Mono<List<Mono<Grant>>> admitAll(List<Reader> batch) {
    String[] names =
        scripts.keyNames().of(batch.get(0).request.keys(), HOLDERS, ABOUT, QUEUE, OVERFLOW);
    String[] args =
        batch.stream()
            .map(Reader::request)
            .map(
                one ->
                    ScriptStore.grantArgs(ACQUIRE_READERS, one).with("waited", waited(one.turn())))
            .flatMap(one -> Stream.of(one.toArray()))
            .toArray(String[]::new);
    return scripts
        .acquireAll(batch.size(), ACQUIRE_READERS, names, args)
        .map(
            replies ->
                IntStream.range(0, batch.size())
                    .mapToObj(
                        i -> outcome(batch.get(i), replies.all().get(i), replies.unconfirmed()))
                    .toList());
  }

  private static Mono<Grant> outcome(
      Reader reader, Reply reply, @Nullable StoreFailure unconfirmed) {
    return reply.isGranted()
        ? Mono.fromSupplier(() -> reply.unless(unconfirmed).grant(false))
        : Mono.defer(reader.alone);
  }

  Mono<Boolean> extend(ExtendRequest request, int weight) {
    return extensions.extend(request, weight);
  }

  Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> all) {
    return extensions.extendAll(all);
  }

  Mono<Boolean> release(LockKeys keys, String token, int permits, int weight, Duration keepFor) {
    Release release = new Release(keys, token, permits, weight, Long.toString(keepFor.toMillis()));
    Executor flusher = keys.size() == 1 && keepFor.isZero() ? scripts.beforeNextWrite(keys) : null;
    return flusher == null ? releaseOne(release) : releases.call(keys, release, weight, flusher);
  }

  private Mono<Boolean> releaseOne(Release release) {
    return releaseAll(List.of(release)).flatMap(outcomes -> outcomes.get(0));
  }

  private Mono<List<Mono<Boolean>>> releaseAll(List<Release> batch) {
    Release first = batch.get(0);
    String[] names = scripts.keyNames().of(first.keys, HOLDERS, ABOUT);
    String[] args =
        batch.stream()
            .map(one -> RELEASE.args().with("token", one.token).with("keepFor", one.keepFor))
            .flatMap(one -> Stream.of(one.toArray()))
            .toArray(String[]::new);
    Mono<List<Long>> call = scripts.integers(batch.size(), RELEASE, names, args);
    return parked
        .signalAfter(
            call, first.keys, first.permits, batch.stream().mapToInt(Release::weight).sum())
        .map(
            replies ->
                IntStream.range(0, batch.size())
                    .mapToObj(i -> outcome(batch.get(i), replies.get(i)))
                    .toList());
  }

  private Mono<Boolean> outcome(Release release, long reply) {
    return reply == ScriptReplies.SKIPPED
        ? Mono.defer(() -> releaseOne(release))
        : Mono.just(reply == 1);
  }
}
