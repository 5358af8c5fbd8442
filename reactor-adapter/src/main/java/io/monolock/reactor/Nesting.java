// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.Finisher;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;
import reactor.util.context.ContextView;

/** Splits the keys of a scope into those that enclosing locks hold and those that are missing. */
final class Nesting {

  /** The keys of a scope that one underlying lock holds. That lock is never a nested handle. */
  record Part(Lock lock, Set<String> keys) {}

  /** Reentered scopes share one call stack, whose overflow would leave the lock held. */
  private static final int MAX_REENTRIES = 100;

  private final List<Part> held;
  private final Set<String> keys;
  private final Set<String> missing;

  private Nesting(Set<String> keys, List<Part> held, Set<String> missing) {
    this.keys = keys;
    this.held = held;
    this.missing = missing;
  }

  /** Throws {@link IllegalStateException} if the enclosing locks do not satisfy the options. */
  static Nesting of(
      ContextView context, ReactiveLocker locker, Set<String> keys, LockOptions options) {
    HeldLocks flow = HeldLocks.of(context);
    Map<Lock, Set<String>> held = new LinkedHashMap<>();
    Set<String> missing = new TreeSet<>();
    for (String key : keys) {
      Optional<Lock> lock = flow.validOn(key, locker).map(found -> NestedLock.holder(found, key));
      lock.map(found -> held.computeIfAbsent(found, first -> new TreeSet<>()))
          .orElse(missing)
          .add(key);
    }
    if (missing.isEmpty() && flow.reentries() >= MAX_REENTRIES) {
      throw new IllegalStateException(
          "Cannot reenter the lock on "
              + Text.shown(keys)
              + ": reentered scopes can be nested only "
              + MAX_REENTRIES
              + " deep. Lock the keys once around the recursion.");
    }
    List<Part> parts = new ArrayList<>();
    held.forEach((lock, some) -> parts.add(new Part(lock, Set.copyOf(some))));
    Nesting nesting = new Nesting(keys, parts, missing);
    nesting.check(options, locker.defaults());
    return nesting;
  }

  /** If the locker's defaults are fenced, a nested scope may run without a fencing token. */
  private void check(LockOptions options, LockOptions defaults) {
    if (isNone()) {
      return;
    }
    if (options.permits() == 1 && !areHeldExclusively()) {
      throw new IllegalStateException(
          "Cannot lock "
              + Text.shown(keys)
              + " exclusively while an enclosing scope shares one of the keys. Make the outer lock"
              + " exclusive, or use shared(true) in the nested scope.");
    }
    if (!coverWeight(options.weight())) {
      throw new IllegalStateException(
          "The nested scope on "
              + Text.shown(keys)
              + " has weight("
              + options.weight()
              + "), but an enclosing scope holds fewer permits. Take them all in the outer scope.");
    }
    if (options.fenced() && !defaults.fenced() && !(isComplete() && hasOneFencingToken())) {
      throw new IllegalStateException(
          "The nested scope on "
              + Text.shown(keys)
              + " has no fencing token. Acquire all its keys in one fenced outer lock, or turn off"
              + " fenced in the nested scope.");
    }
    if (options.token().filter(token -> !areHeldBy(token)).isPresent()) {
      throw new IllegalStateException(
          "The nested scope on "
              + Text.shown(keys)
              + " has a different owner token than the enclosing lock. Omit the token, or use the"
              + " same one in both scopes.");
    }
  }

  boolean isNone() {
    return held.isEmpty();
  }

  boolean isComplete() {
    return missing.isEmpty();
  }

  Set<String> missing() {
    return missing;
  }

  private boolean hasOneFencingToken() {
    return held.size() == 1 && held.get(0).lock().fencingToken().isPresent();
  }

  private boolean areHeldExclusively() {
    return held.stream().allMatch(part -> part.lock().mode() == LockMode.EXCLUSIVE);
  }

  private boolean coverWeight(int weight) {
    return held.stream()
        .map(Part::lock)
        .allMatch(lock -> lock.mode() == LockMode.EXCLUSIVE || lock.weight() >= weight);
  }

  private boolean areHeldBy(String token) {
    return held.stream().allMatch(part -> part.lock().token().equals(token));
  }

  /** Returns the handle for a scope whose keys are all held already. */
  NestedLock lock() {
    return new NestedLock(keys, Optional.empty(), held);
  }

  /** Returns the handle for a scope that has acquired the missing keys. */
  NestedLock lock(Lock own) {
    return new NestedLock(keys, Optional.of(new Part(own, own.keys())), held);
  }

  /**
   * Guards the body of a scope whose keys are all held already, for one subscription. The outer
   * locks decide whether it finishes after a cancellation, unless it is a future.
   */
  <T> Flux<T> reenter(LockOptions options, Flux<T> body) {
    Duration limit = options.finishLimit().orElse(Duration.ZERO);
    if (limit.isZero() || options.finishOnCancel()) {
      return whileHeld(held, body);
    }
    Finisher finisher = Finisher.forBody(keys, limit);
    return finisher.around(whileHeld(held, finisher.protect(limit, body)));
  }

  /** Ends the body when any of the locks ends, even if another lock has finishOnCancel. */
  static <T> Flux<T> whileHeld(List<Part> parts, Publisher<T> body) {
    return Flux.defer(
        () -> {
          Sinks.Empty<Void> ended = Sinks.empty();
          Flux<T> guarded = Flux.from(body).takeUntilOther(ended.asMono());
          for (Part part : parts) {
            guarded = part.lock().whileHeldMany(guarded.doOnCancel(ended::tryEmitEmpty));
          }
          return guarded;
        });
  }

  <T> Flux<T> untilCancelled(Publisher<T> body) {
    return untilCancelled(held, body);
  }

  /**
   * Guards the body of a scope that acquired keys of its own. Cancellation releases those keys, so
   * it must stop the body even if an outer lock has finishOnCancel.
   */
  static <T> Flux<T> untilCancelled(List<Part> outer, Publisher<T> body) {
    return Flux.defer(
        () -> {
          Sinks.Empty<Void> cancelled = Sinks.empty();
          return whileHeld(outer, Flux.from(body).takeUntilOther(cancelled.asMono()))
              .doOnCancel(cancelled::tryEmitEmpty);
        });
  }
}
