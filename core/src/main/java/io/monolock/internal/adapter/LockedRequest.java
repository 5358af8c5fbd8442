// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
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

  /** Withholds the cancellation of a streamed body that the server has given up. */
  private volatile @Nullable Finisher abandonedBody;

  private volatile boolean hasStreamedResponse;
  private volatile @Nullable Throwable logged;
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
    return "The request that locked " + LockKeys.shown(keys);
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
   * Cancels a streamed response body that the server has abandoned, once the request runs no scope
   * for a single result, or at its limit. A scope around the write could not end before that, so
   * such a body is cancelled at once.
   *
   * @param write the context of the write
   */
  public static void afterScopes(ContextView write, Runnable cancelBody) {
    LockedRequest request = of(write);
    if (request == null || EnclosingLocks.of(write) != null) {
      cancelBody.run();
      return;
    }
    Finisher body =
        new Finisher(
            request::name, Finisher.Enclosing.IGNORED, () -> request.singleResults.get() > 0);
    request.abandonedBody = body;
    body.startLike(request.finisher);
    body.around(Mono.never().doOnCancel(cancelBody)).subscribe(null, neverFails -> {}).dispose();
    request.finisher.disposeAtEnd(body::stop);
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
    Finisher body = abandonedBody;
    if (body != null) {
      body.startLike(finisher);
    }
  }

  /** Adds to the number of scopes for single results. */
  public void countSingleResults(int change) {
    singleResults.addAndGet(change);
    finisher.onConditionChanged();
    Finisher body = abandonedBody;
    if (body != null) {
      body.onConditionChanged();
    }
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
      Finisher body = abandonedBody;
      if (cancellation == null && body != null) {
        cancellation = body.cancellationInFlight();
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
  public void onFailure(Throwable error) {
    Finisher body = abandonedBody;
    boolean isFinishing =
        (body != null && body.wasDetached()) || (hasStreamedResponse && finisher.wasDetached());
    if (isFinishing && !error.equals(logged)) {
      logged = error;
      finisher.logFailure(error);
    }
  }

  /** Returns the keys of the latest lock for a single result. */
  public Set<String> keys() {
    return keys;
  }
}
