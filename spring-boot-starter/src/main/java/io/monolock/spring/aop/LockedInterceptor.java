// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.LockOperators;
import io.monolock.spring.SkipObserver;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.beans.factory.ObjectProvider;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Runs intercepted methods under their locks. A reactive method is locked and called once per
 * subscription, a method that returns a future is subscribed immediately, and a plain method runs
 * on the calling thread.
 *
 * <p>Suspend functions need no special handling, because Spring presents them to interceptors as a
 * Mono.
 */
final class LockedInterceptor implements MethodInterceptor {

  private static final Logger LOG = LoggerFactory.getLogger(LockedInterceptor.class);

  private final LockedMethods methods;
  private final Lockers lockers;
  private final ObjectProvider<SkipObserver> skipObservers;
  private final @Nullable TransactionRules transactions;

  LockedInterceptor(
      LockedMethods methods,
      Lockers lockers,
      ObjectProvider<SkipObserver> skipObservers,
      @Nullable TransactionRules transactions) {
    this.methods = methods;
    this.lockers = lockers;
    this.skipObservers = skipObservers;
    this.transactions = transactions;
  }

  @Override
  public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
    Object target = invocation.getThis();
    LockedMethod method =
        methods.of(
            invocation.getMethod(),
            target != null ? target.getClass() : invocation.getMethod().getDeclaringClass());
    if (method == null || isLockedItself(target)) {
      return invocation.proceed();
    }
    return switch (method.result()) {
      case BLOCKING -> blocking(method, invocation);
      case FLUX -> many(method, invocation);
      case MONO, SUSPENDED -> one(method, invocation);
      // no subscriber brings a Context, but the caller's thread may have what belongs into one
      case FUTURE -> one(method, invocation).contextCapture().toFuture();
    };
  }

  /** An application may have several creators of proxies, of which each puts us before a bean. */
  private boolean isLockedItself(@Nullable Object target) {
    return target instanceof Advised proxy
        && Stream.of(proxy.getAdvisors()).anyMatch(advisor -> advisor.getAdvice() == this);
  }

  private Mono<Object> one(LockedMethod method, MethodInvocation invocation) {
    return Mono.defer(
        () -> {
          LockedCall call = new LockedCall(method, invocation);
          Mono<Object> work = Mono.defer(() -> Mono.from(call.proceed()));
          return Mono.from(call.lock(lockers.of(method)).apply(work))
              .onErrorResume(
                  call::isSkipped, busy -> Mono.fromRunnable(() -> reportSkip(method, busy)));
        });
  }

  private Flux<Object> many(LockedMethod method, MethodInvocation invocation) {
    return Flux.defer(
        () -> {
          LockedCall call = new LockedCall(method, invocation);
          Flux<Object> work = Flux.defer(call::proceed);
          return Flux.from(call.lock(lockers.of(method)).apply(work))
              .onErrorResume(
                  call::isSkipped, busy -> Mono.fromRunnable(() -> reportSkip(method, busy)));
        });
  }

  private @Nullable Object blocking(LockedMethod method, MethodInvocation invocation)
      throws Throwable {
    LockedCall call = new LockedCall(method, invocation);
    try {
      return call.runBlocking(lockers.of(method));
    } catch (LockNotAcquiredException busy) {
      if (!call.isSkipped(busy)) {
        throw busy;
      }
      reportSkip(method, busy);
      return method.method().getReturnType() == Optional.class ? Optional.empty() : null;
    } catch (Throwable failure) {
      if (transactions != null) {
        call.lossIn(failure).ifPresent(loss -> transactions.vetoJoinedTransaction(method, loss));
      }
      throw failure;
    }
  }

  private void reportSkip(LockedMethod method, Throwable busy) {
    LOG.debug("{} was skipped: {}", method, busy.getMessage());
    try {
      skipObservers.forEach(observer -> observer.skipped(method.method()));
    } catch (RuntimeException e) {
      LOG.warn("A SkipObserver failed for {}", method, e);
    }
  }

  /**
   * One blocking call or subscription. An invocation proceeds only once, so subscriptions clone it.
   */
  private static final class LockedCall {

    private final LockedMethod method;
    private final MethodInvocation invocation;

    /** From then on, an error is that of the method: it may want a lock itself. */
    private volatile boolean begun;

    LockedCall(LockedMethod method, MethodInvocation invocation) {
      this.method = method;
      this.invocation = invocation;
    }

    boolean isSkipped(Throwable error) {
      return method.mayBeSkipped() && !begun && error instanceof LockNotAcquiredException;
    }

    UnaryOperator<Publisher<Object>> lock(ReactiveLocker locker) {
      Collection<String> keys = method.keys(invocation.getThis(), invocation.getArguments());
      return LockOperators.locked(locker, keys, method.options(locker.defaults(), keys.size()));
    }

    @Nullable Object runBlocking(ReactiveLocker locker) throws Throwable {
      Collection<String> keys = method.keys(invocation.getThis(), invocation.getArguments());
      return BlockingLocker.of(locker)
          .interruptOnLoss(method.interruptOnLoss())
          .withLock(keys, method.options(locker.defaults(), keys.size()), lock -> proceedBlocking())
          .orElse(null);
    }

    private Optional<Object> proceedBlocking() throws Throwable {
      begun = true;
      Object result = invocation.proceed();
      if (result instanceof Publisher || result instanceof CompletionStage) {
        throw new IllegalStateException(
            method
                + ": the method returned a "
                + result.getClass().getName()
                + ", whose work would run after the lock is released. Declare the return type as"
                + " Mono, Flux or CompletableFuture.");
      }
      return Optional.ofNullable(result);
    }

    /** Finds a loss that ended a blocking call or was suppressed by the method's own exception. */
    Optional<LockException> lossIn(Throwable failure) {
      return Stream.concat(Stream.of(failure), Stream.of(failure.getSuppressed()))
          .filter(
              e -> begun && (e instanceof LockLostException || e instanceof LockerClosedException))
          .map(LockException.class::cast)
          .findFirst();
    }

    Publisher<Object> proceed() {
      begun = true;
      MethodInvocation once =
          invocation instanceof ProxyMethodInvocation ofProxy
              ? ofProxy.invocableClone()
              : invocation;
      try {
        Publisher<Object> result = method.result().asPublisher(once.proceed());
        return result == null
            ? Mono.error(new IllegalStateException(method + ": the method must not return null"))
            : result;
      } catch (Error e) {
        throw e;
      } catch (Throwable e) {
        return Mono.error(e);
      }
    }
  }
}
