// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.command;

import static io.monolock.redis.command.ScriptReplies.millis;

import io.monolock.redis.support.HashSlots;
import io.monolock.redis.support.LuaScript;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * Sends the extensions of one lock mode, combining those that are due together.
 *
 * <p>Only success is taken from a batch. A proxy may reject a script with unrelated keys, or route
 * it by its first key to a server that lacks the others. Every other outcome is therefore confirmed
 * by a separate call, and batching pauses if that call shows the batch to be at fault.
 */
public final class ExtensionBatches {

  /** How long an extension waits for others. */
  private static final Duration LINGER = Duration.ofMillis(2);

  /** Locks with a shorter TTL have no time to spare for waiting and a second call. */
  private static final Duration MIN_TTL = Duration.ofSeconds(1);

  private static final Duration PAUSE = Duration.ofMinutes(1);

  /** The script that extends one lock, and its batch form. */
  public record Scripts(LuaScript one, LuaScript batch) {

    public static Scripts load(String name) {
      return new Scripts(LuaScript.load(name), LuaScript.wrapped("extend_batch", name));
    }
  }

  private record Extension(LockKeys keys, String token, String ttl) {}

  private final ScriptSender sender;
  private final Scheduler scheduler;
  private final Scripts scripts;
  private final String[] suffixes;
  private final Batcher<Extension, Boolean> batcher = new Batcher<>(this::sendOne, this::sendAll);
  private volatile long pausedUntil;

  /**
   * @param suffixes the auxiliary keys that the scripts need
   */
  public ExtensionBatches(
      ScriptSender sender, Scheduler scheduler, Scripts scripts, String... suffixes) {
    this.sender = sender;
    this.scripts = scripts;
    this.suffixes = suffixes;
    this.scheduler = scheduler;
    this.pausedUntil = now();
  }

  public Mono<Boolean> extend(LockKeys keys, String token, int weight, Duration ttl) {
    Extension extension = new Extension(keys, token, millis(ttl));
    String name = sender.keyNames().first(keys);
    boolean hasSlots = sender.keyNames().hasSlots();
    // Keys without a hash tag are too unlikely to share a slot.
    if (keys.size() > 1
        || ttl.compareTo(MIN_TTL) < 0
        || (hasSlots && !HashSlots.hasTag(name))
        || now() - pausedUntil < 0
        || sender.beforeNextWrite(keys) == null) {
      return sendOne(extension);
    }
    return batcher.call(sender.keyNames().slotOf(keys), extension, weight, this::linger);
  }

  private void linger(Runnable flush) {
    Disposable unused = scheduler.schedule(flush, LINGER.toNanos(), TimeUnit.NANOSECONDS);
  }

  private long now() {
    return scheduler.now(TimeUnit.NANOSECONDS);
  }

  private String[] names(Extension extension) {
    return sender.keyNames().of(extension.keys, suffixes);
  }

  private String[] args(Extension extension) {
    return scripts.one.args().with("token", extension.token).with("ttl", extension.ttl).toArray();
  }

  private Mono<Boolean> sendOne(Extension extension) {
    return sender.isDone(scripts.one, names(extension), args(extension));
  }

  private Mono<List<Mono<Boolean>>> sendAll(List<Extension> batch) {
    List<String> names = new ArrayList<>();
    List<String> args = new ArrayList<>();
    for (Extension extension : batch) {
      Collections.addAll(names, names(extension));
      Collections.addAll(args, args(extension));
    }
    return sender
        .integers(
            batch.size(), scripts.batch, names.toArray(String[]::new), args.toArray(String[]::new))
        .doOnError(e -> pause())
        .onErrorReturn(ExtensionBatches::isRejection, Collections.nCopies(batch.size(), 0L))
        .map(
            replies ->
                IntStream.range(0, batch.size())
                    .mapToObj(i -> outcome(batch.get(i), replies.get(i)))
                    .toList());
  }

  private Mono<Boolean> outcome(Extension extension, long reply) {
    if (reply == ScriptReplies.SKIPPED) {
      return sendOne(extension);
    }
    return reply == 1 ? Mono.just(true) : confirm(extension);
  }

  /** After a connection failure the batch may still arrive, so the caller must see that failure. */
  private static boolean isRejection(Throwable error) {
    return error instanceof StoreFailure failure
        && (!failure.isTransient() || failure.reason() == Reason.SERVER_STATE);
  }

  private Mono<Boolean> confirm(Extension extension) {
    return sendOne(extension)
        .doOnNext(
            extended -> {
              if (extended) {
                pause();
              }
            });
  }

  private void pause() {
    pausedUntil = now() + PAUSE.toNanos();
  }
}
