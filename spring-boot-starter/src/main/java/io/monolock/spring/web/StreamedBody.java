// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static java.util.Objects.requireNonNull;

import io.monolock.internal.adapter.LockedRequest;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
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
 * A response body as the server's writer sees it. When the writer gives up a part, that part is
 * cancelled {@linkplain LockedRequest#afterScopes between its scopes}, and its elements are
 * released until then. The application's own cancellation or error takes effect at once.
 * Thread-safe.
 */
final class StreamedBody {

  private final ContextView write;
  private final @Nullable LockedRequest request;
  private final Queue<Part> abandoned = new ConcurrentLinkedQueue<>();

  private volatile boolean hasApplicationEnded;

  StreamedBody(ContextView write) {
    this.write = write;
    this.request = LockedRequest.of(write);
  }

  /**
   * Writes the body, and postpones the end of the write until the abandoned parts are cancelled.
   * Completion cancels nothing, because a mock server completes before its client reads.
   *
   * @param body Spring's write barrier
   * @param source the same barrier, which can be cancelled before it has a subscriber
   */
  Mono<Void> write(
      Publisher<?> body, Subscription source, Function<Publisher<?>, Mono<Void>> writer) {
    Part whole = new Part(body, source);
    Mono<Void> end =
        Mono.fromFuture(
            () ->
                CompletableFuture.allOf(
                    abandoned.stream()
                        .map(part -> part.cancelled)
                        .toArray(CompletableFuture<?>[]::new)));
    return writer
        .apply(whole)
        .onErrorResume(
            error -> {
              if (request != null) {
                request.onWriteFailed(error);
              }
              whole.cancel();
              return end.then(Mono.error(error));
            })
        .then(end)
        .doOnCancel(this::onApplicationEnded);
  }

  private void onApplicationEnded() {
    hasApplicationEnded = true;
    abandoned.forEach(Part::cancelSource);
  }

  /** An element is a buffer, or a group: a publisher of the buffers that are flushed together. */
  private Object forWriter(Object element) {
    if (!(element instanceof Publisher<?> group)) {
      return element;
    }
    Part part = new Part(group, null);
    return group instanceof Mono ? Mono.fromDirect(part) : part; // Netty sends a Mono in one piece.
  }

  private static void release(Object element) {
    if (element instanceof DataBuffer buffer) {
      DataBufferUtils.release(buffer);
    } else if (element instanceof Publisher<?> group) {
      Flux.from(group).subscribe(StreamedBody::release, unwritten -> {}).dispose();
    }
  }

  /** The whole body or one of its groups, which the writer cancels separately. */
  private final class Part implements Publisher<Object>, Subscription {

    private final Publisher<?> content;
    private final AtomicBoolean isAbandoned = new AtomicBoolean();
    private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

    private volatile @Nullable Subscription source;
    private volatile boolean hasTerminated;

    Part(Publisher<?> content, @Nullable Subscription early) {
      this.content = content;
      this.source = early;
    }

    @Override
    public void subscribe(Subscriber<? super Object> writer) {
      content.subscribe(new Relay(this, Operators.<Object>toCoreSubscriber(writer)));
    }

    @Override
    public void request(long n) {
      requireNonNull(source).request(n);
    }

    @Override
    public void cancel() {
      if (isAbandoned.getAndSet(true)) {
        return;
      }
      if (hasTerminated) {
        cancelSource();
        return;
      }
      abandoned.add(this);
      if (hasApplicationEnded) {
        cancelSource();
      } else {
        LockedRequest.afterScopes(write, this::cancelSource);
      }
    }

    void cancelSource() {
      requireNonNull(source).cancel();
      cancelled.complete(null);
    }
  }

  private final class Relay implements CoreSubscriber<Object> {

    private final Part part;
    private final CoreSubscriber<? super Object> writer;

    Relay(Part part, CoreSubscriber<? super Object> writer) {
      this.part = part;
      this.writer = writer;
    }

    /** A servlet container's writer has none. */
    @Override
    public Context currentContext() {
      Context ofWriter = writer.currentContext();
      return ofWriter.isEmpty() ? Context.of(write) : ofWriter;
    }

    @Override
    public void onSubscribe(Subscription source) {
      part.source = source;
      writer.onSubscribe(part);
    }

    @Override
    public void onNext(Object element) {
      if (part.isAbandoned.get()) {
        release(element);
      } else {
        writer.onNext(forWriter(element));
      }
    }

    @Override
    public void onError(Throwable error) {
      part.hasTerminated = true;
      if (request != null) {
        request.onFailure(request.keys(), error);
      }
      onApplicationEnded();
      if (!part.isAbandoned.get()) {
        writer.onError(error);
      }
    }

    @Override
    public void onComplete() {
      part.hasTerminated = true;
      writer.onComplete();
    }
  }
}
