// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * A server request that its client's disconnect does not stop once it has taken a lock for a single
 * result. The engine finds it in the context of each acquisition. Thread-safe.
 *
 * <p>The protection outlasts the lock, because the request may still have to commit or take further
 * locks. A stream has no end to wait for, so a request that streams is protected only while it runs
 * a scope for a single result.
 */
public final class LockedRequest {

  private enum Purpose {
    STREAM
  }

  private final Finisher finisher;
  private final BooleanSupplier isResponseStreamed;

  // The scopes and streams that hold locks. Their events can arrive out of order, which counting
  // tolerates.
  private final AtomicInteger singleResults = new AtomicInteger();
  private final AtomicInteger streams = new AtomicInteger();

  /** Each withholds the cancellation of a part of the response that the server has given up. */
  private final List<Finisher> partFinishers = new CopyOnWriteArrayList<>();

  private volatile boolean hasStreamedResponse;
  private volatile @Nullable Throwable logged;
  private volatile @Nullable Throwable failedWrite;
  private volatile Set<String> keys = Set.of();

  private LockedRequest(BooleanSupplier isResponseStreamed) {
    this.isResponseStreamed = isResponseStreamed;
    this.finisher =
        new Finisher(
            this::name,
            Finisher.Enclosing.KEPT,
            () -> singleResults.get() > 0 || (streams.get() <= 0 && !hasStreamedResponse));
  }

  private String name() {
    return name(keys);
  }

  private static String name(Set<String> lockKeys) {
    return "The request that locked " + Text.shown(lockKeys);
  }

  /**
   * Runs a handler as a request, and takes its subscriber's cancellation for a disconnect.
   *
   * @param isResponseStreamed whether the server knows that the response is a stream
   */
  public static <T> Mono<T> run(Mono<T> handler, BooleanSupplier isResponseStreamed) {
    return Mono.defer(
        () -> {
          LockedRequest request = new LockedRequest(isResponseStreamed);
          return request
              .finisher
              .around(handler.contextWrite(context -> context.put(LockedRequest.class, request)))
              .doOnCancel(request::checkResponse);
        });
  }

  /**
   * Cancels a part of a streamed response that the server has abandoned, once the request runs no
   * scope for a single result, or at its limit. The scopes around the write do not count, because
   * they cannot end before it.
   *
   * @param write the context of the write
   */
  public static void afterScopes(ContextView write, Runnable cancelPart) {
    LockedRequest request = of(write);
    if (request == null) {
      cancelPart.run();
      return;
    }
    EnclosingLocks around = EnclosingLocks.of(write);
    Finisher part =
        new Finisher(
            request::name,
            Finisher.Enclosing.IGNORED,
            () ->
                request.singleResults.get()
                    > (around == null ? 0 : around.singleResultsOf(request)));
    request.partFinishers.add(part);
    part.startLike(request.finisher);
    part.around(Mono.never().doOnCancel(cancelPart)).subscribe(null, neverFails -> {}).dispose();
    request.finisher.disposeAtEnd(part::stop);
  }

  /** Returns the request to which a subscriber belongs. */
  public static @Nullable LockedRequest of(ContextView context) {
    return context.getOrDefault(LockedRequest.class, null);
  }

  /** Marks the context of an acquisition whose lock is for a stream or other endless work. */
  public static Context forStream(Context acquisition) {
    return of(acquisition) == null ? acquisition : acquisition.put(Purpose.STREAM, true);
  }

  public static boolean isForStream(ContextView acquisition) {
    return acquisition.hasKey(Purpose.STREAM);
  }

  /** Protects the request for a lock that it is about to receive for a single result. */
  public void protect(Set<String> lockKeys, Duration ttl, Scheduler scheduler) {
    keys = lockKeys;
    finisher.start(ttl, scheduler);
    partFinishers.forEach(part -> part.startLike(finisher));
  }

  /** Adds to the number of scopes for single results. */
  public void countSingleResults(int change) {
    singleResults.addAndGet(change);
    finisher.onConditionChanged();
    partFinishers.forEach(Finisher::onConditionChanged);
  }

  /** Adds to the number of locked streams. */
  public void countStreams(int change) {
    streams.addAndGet(change);
    finisher.onConditionChanged();
  }

  /** After a disconnect, the server may have recycled the response. */
  private void checkResponse() {
    if (finisher.isAttached() && isResponseStreamed.getAsBoolean()) {
      hasStreamedResponse = true;
    }
  }

  /**
   * Delivers a lock at once, unless the request's cancellation is in flight. Work that started then
   * would be cut off. The delivery counts as a scope, so that none begins unprotected.
   */
  public void deliver(ContextView acquisition, Runnable delivery, Executor later) {
    int scopes = isForStream(acquisition) ? 0 : 1;
    countSingleResults(scopes);
    try {
      CompletableFuture<?> cancellation = finisher.cancellationInFlight();
      for (Finisher part : partFinishers) {
        cancellation = cancellation != null ? cancellation : part.cancellationInFlight();
      }
      if (cancellation == null) {
        delivery.run();
      } else {
        var unused = cancellation.thenRunAsync(delivery, later);
      }
    } finally {
      countSingleResults(-scopes);
    }
  }

  /** Keeps this request in a set until it has ended. */
  public void addTo(Set<LockedRequest> running) {
    if (running.add(this)) {
      finisher.disposeAtEnd(() -> running.remove(this));
    }
  }

  /** Returns whether the request is running, and would continue after a disconnect. */
  public boolean isProtected() {
    checkResponse();
    return finisher.isProtecting();
  }

  /**
   * Logs a failure in a stream that has outlasted its client. The cancellation that follows the
   * last scope would overtake it. A failure that passes through several scopes is logged once.
   */
  public void onFailure(Set<String> lockKeys, Throwable error) {
    boolean isFinishing =
        (hasStreamedResponse && finisher.wasDetached())
            || partFinishers.stream().anyMatch(Finisher::wasDetached);
    if (isFinishing && !error.equals(logged) && !isFailedWrite(error)) {
      logged = error;
      Finisher.logFailure(name(lockKeys), error);
    }
  }

  /** Keeps a failed write from being logged as a failure of the scopes around it. */
  public void onWriteFailed(Throwable error) {
    failedWrite = error;
  }

  public boolean isFailedWrite(Throwable error) {
    return error.equals(failedWrite);
  }

  /** Returns the keys of the latest lock for a single result. */
  public Set<String> keys() {
    return keys;
  }
}
