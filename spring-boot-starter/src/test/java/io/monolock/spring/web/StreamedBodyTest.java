// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static io.monolock.spring.Step.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.LockOperators;
import io.monolock.spring.Step;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.reactivestreams.Publisher;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;

/** Writers that behave like a servlet container's, and errors that no disconnect has caused. */
@ExtendWith(OutputCaptureExtension.class)
class StreamedBodyTest {

  private final ReactiveLocker locker = ReactiveLocker.builder(InMemoryLockStore.create()).build();
  private final Step step = new Step();
  private final Step failure = new Step();
  private final Mono<String> scope =
      locker.withLock("order", LockOptions.of(Duration.ofHours(1)), lock -> step.run());

  @AfterEach
  void close() {
    step.complete();
    locker.close().block();
  }

  private static Mono<Void> write(Publisher<?> body, Function<Publisher<?>, Mono<Void>> writer) {
    return Mono.deferContextual(
        context -> new StreamedBody(context).write(body, Operators.emptySubscription(), writer));
  }

  private static Flux<Object> flatten(Publisher<?> groups) {
    return Flux.from(groups).concatMap(group -> (Publisher<?>) group);
  }

  /** Starts a request, and fails {@link #failure} while the scope is running. */
  private CompletableFuture<Void> failDuringScope(Mono<Void> handler) {
    CompletableFuture<Void> response =
        handler.transform(LockOperators.finishOnDisconnect()).toFuture();
    step.awaitStart();
    failure.fail(new IOException("broken"));
    return response;
  }

  private void assertScopeFinishesBefore(CompletableFuture<Void> response) {
    step.assertContinuesWhile(() -> !response.isDone());
    step.complete();
    assertFails(response);
  }

  private static void assertFails(CompletableFuture<Void> response) {
    eventually().until(response::isDone);
    assertThatThrownBy(response::join).hasRootCauseMessage("broken");
  }

  @Test
  void scopeInGroupFinishesIfWriterHasNoContext() {
    Function<Publisher<?>, Mono<Void>> writer =
        groups ->
            Flux.merge(flatten(groups), failure.run()).contextWrite(any -> Context.empty()).then();

    assertScopeFinishesBefore(failDuringScope(write(Mono.just(scope), writer)));
  }

  @Test
  void failedWriteIsNoFailureOfEnclosingScope(CapturedOutput output) {
    Mono<Void> written = write(scope, body -> Flux.merge(Flux.from(body), failure.run()).then());
    CompletableFuture<Void> response = failDuringScope(locker.withLock("filter", written));

    step.fail(new ArithmeticException("card expired"));

    assertFails(response);
    assertThat(output).containsOnlyOnce("failed after it was cancelled").contains("card expired");
  }

  @Test
  void failedWriteThatOvertakesCancellationIsNotLogged(CapturedOutput output) {
    Mono<Void> written = write(Mono.never(), body -> failure.run().then());
    Mono<Void> slowToCancel =
        new Mono<>() {
          @Override
          public void subscribe(CoreSubscriber<? super Void> filter) {
            filter.onSubscribe(Operators.emptySubscription());
            written.subscribe(null, filter::onError, null, filter.currentContext());
          }
        };
    Mono<Void> handler = locker.withLock("filter", slowToCancel).takeUntilOther(step.run());
    CompletableFuture<Void> response =
        handler.transform(LockOperators.finishOnDisconnect()).toFuture();
    failure.awaitStart();
    step.complete();
    response.join();

    failure.fail(new IOException("broken"));

    assertThat(output).doesNotContain("failed after it was cancelled");
  }

  @Test
  void ownErrorAfterFailedWriteCancelsScopeInGroupAtOnce() {
    Step timeout = new Step();
    Flux<Object> groups = Flux.merge(Mono.just(scope), timeout.run());
    CompletableFuture<Void> response =
        failDuringScope(write(groups, body -> Flux.merge(flatten(body), failure.run()).then()));
    step.assertContinuesWhile(() -> !response.isDone());

    timeout.fail(new IllegalStateException("too late"));

    step.awaitCancellation();
    assertFails(response);
  }

  @Test
  void ownErrorCancelsScopeInGroupAtOnce() {
    Flux<Object> groups = Flux.merge(Mono.just(scope), failure.run());

    assertFails(failDuringScope(write(groups, body -> flatten(body).then())));
    step.awaitCancellation();
  }
}
