// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.internal.JobRun;
import io.monolock.spring.transaction.LockRequest;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Mono;

/** One blocking call or subscription. */
final class LockedCall {

  private final LockedMethod method;
  private final MethodInvocation invocation;
  private final ReactiveLocker locker;
  private final Collection<String> keys;
  private final LockOptions options;

  private final Cancellation cancellation;

  /** What this call runs in place of the method. */
  private final @Nullable Fallback fallback;

  /** Once the method has started, a lock error is its own and causes no skip or fallback. */
  private volatile boolean begun;

  /** Evaluates the keys. */
  LockedCall(
      LockedMethod method,
      MethodInvocation invocation,
      ReactiveLocker locker,
      Function<LockOptions, Cancellation> cancellation) {
    this.method = method;
    this.invocation = invocation;
    this.fallback = null;
    this.locker = locker;
    this.keys = method.keys(invocation);
    LockOptions declared = method.options(locker.defaults(), keys.size());
    this.options = method.result().blocks() ? declared.finishOnCancel(true) : declared;
    this.cancellation = cancellation.apply(options);
  }

  private LockedCall(
      LockedCall original, Fallback fallback, Throwable error, boolean callerHasTransaction) {
    this.method = original.method;
    this.invocation =
        RedirectedInvocation.endingIn(
            rest -> new FallbackChain(method, fallback, rest, error, callerHasTransaction).run(),
            original.invocation);
    this.fallback = fallback;
    this.locker = original.locker;
    this.keys = original.keys;
    this.options = original.options;
    this.cancellation = original.cancellation;
  }

  Cancellation cancellation() {
    return cancellation;
  }

  LockedMethod method() {
    return method;
  }

  ReactiveLocker locker() {
    return locker;
  }

  /** Returns the array that the method receives. Only a suspend call has its own. */
  @Nullable Object[] arguments() {
    return invocation.getArguments();
  }

  LockRequest request(@Nullable JobRun run) {
    return new LockRequest(locker, keys, options(run), method.declaration());
  }

  /** Returns the options of a job's current attempt, or the plain ones for any other call. */
  LockOptions options(@Nullable JobRun run) {
    return run == null ? options : options.waitAtMost(run.waitAtMost());
  }

  Collection<String> keys() {
    return keys;
  }

  LockOptions options() {
    return options;
  }

  boolean isSkipped(Throwable error) {
    return method.mayBeSkipped() && !begun && error instanceof LockNotAcquiredException;
  }

  /** Returns a call that runs a fallback in place of the method. */
  Optional<LockedCall> fallbackFor(Throwable error, boolean callerHasTransaction) {
    if (begun) {
      return Optional.empty();
    }
    return method.fallbacks().stream()
        .filter(each -> each.handles(error))
        .findFirst()
        .map(chosen -> new LockedCall(this, chosen, error, callerHasTransaction));
  }

  boolean hasSuspendingFallback() {
    return fallback != null && fallback.suspends();
  }

  /** Runs the remaining advice and the method, and returns their result as it is. */
  @Nullable Object invoke() throws Throwable {
    begun = true;
    return invocation.proceed();
  }

  Optional<Object> proceedBlocking() throws Throwable {
    Object result = invoke();
    if (method.result() == ResultType.ASYNC_FUTURE && result != null) {
      Futures.awaitEnd(
          result instanceof Future<?> future
              ? future
              : ((CompletionStage<?>) result).toCompletableFuture());
    } else if (result instanceof Publisher || result instanceof CompletionStage) {
      throw new IllegalStateException(
          method
              + ": the method returned a "
              + result.getClass().getName()
              + ", whose work would run after the lock is released. Declare the return type as"
              + " Mono, Flux or CompletableFuture.");
    }
    return Optional.ofNullable(result);
  }

  Publisher<Object> proceed() {
    try {
      Publisher<Object> result = method.result().asPublisher(invoke());
      String source = fallback == null ? "the method" : "its fallback";
      return result == null
          ? Mono.error(new IllegalStateException(method + ": " + source + " must not return null"))
          : result;
    } catch (Error e) {
      throw e;
    } catch (Throwable e) {
      return Mono.error(e);
    }
  }
}
