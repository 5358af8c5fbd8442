// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.internal.adapter.LockedRequest;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.core.io.buffer.DataBufferUtils;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * A response body as the server's writer sees it. When the writer gives up, the body is cancelled
 * {@linkplain LockedRequest#afterScopes between its scopes}, and its elements are released until
 * then. The application's own cancellation does not pass through here. Thread-safe.
 */
final class StreamedBody implements Publisher<Object>, Subscription {

  private final Publisher<?> body;
  private final Subscription source;
  private final ContextView write;
  private final AtomicBoolean isAbandoned = new AtomicBoolean();
  private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

  private volatile boolean hasTerminated;

  /** Takes Spring's write barrier, as a publisher and as its subscription. */
  StreamedBody(Publisher<?> body, Subscription source, ContextView write) {
    this.body = body;
    this.source = source;
    this.write = write;
  }

  /**
   * Postpones the end of an abandoned write until the body is cancelled. Completion cancels
   * nothing, because a mock server completes before its client reads.
   */
  Mono<Void> follow(Mono<Void> written) {
    Mono<Void> end =
        Mono.defer(() -> isAbandoned.get() ? Mono.fromFuture(cancelled, true) : Mono.empty());
    return written
        .doOnError(error -> cancel())
        .onErrorResume(error -> end.then(Mono.error(error)))
        .then(end);
  }

  @Override
  public void request(long n) {
    source.request(n);
  }

  @Override
  public void cancel() {
    if (isAbandoned.getAndSet(true)) {
      return;
    }
    if (hasTerminated) {
      cancelSource();
    } else {
      LockedRequest.afterScopes(write, this::cancelSource);
    }
  }

  private void cancelSource() {
    source.cancel();
    cancelled.complete(null);
  }

  @Override
  public void subscribe(Subscriber<? super Object> writer) {
    body.subscribe(new Relay(Operators.<Object>toCoreSubscriber(writer)));
  }

  /** An element is a buffer, or a publisher of the buffers that are flushed together. */
  private static void release(Object element) {
    if (element instanceof DataBuffer buffer) {
      DataBufferUtils.release(buffer);
    } else if (element instanceof Publisher<?> group) {
      Flux.from(group).subscribe(StreamedBody::release, unwritten -> {}).dispose();
    }
  }

  private final class Relay implements CoreSubscriber<Object> {

    private final CoreSubscriber<? super Object> writer;

    Relay(CoreSubscriber<? super Object> writer) {
      this.writer = writer;
    }

    @Override
    public Context currentContext() {
      return writer.currentContext();
    }

    @Override
    public void onSubscribe(Subscription barrier) {
      writer.onSubscribe(StreamedBody.this);
    }

    @Override
    public void onNext(Object element) {
      if (isAbandoned.get()) {
        release(element);
      } else {
        writer.onNext(element);
      }
    }

    @Override
    public void onError(Throwable error) {
      hasTerminated = true;
      LockedRequest request = LockedRequest.of(write);
      if (request != null) {
        request.onFailure(error);
      }
      if (!isAbandoned.get()) {
        writer.onError(error);
      }
    }

    @Override
    public void onComplete() {
      hasTerminated = true;
      writer.onComplete();
    }
  }
}
