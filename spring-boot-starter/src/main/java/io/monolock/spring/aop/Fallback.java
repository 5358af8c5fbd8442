// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.LockStoreException;
import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.aop.signature.SourceSignature;
import io.monolock.spring.aop.signature.ValueParameter;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import reactor.core.publisher.Mono;

/** A method that runs in place of one locked method, for one type of acquisition failure. */
final class Fallback {

  private static final Logger LOG = LoggerFactory.getLogger(Fallback.class);
  private static final long WARNING_INTERVAL = SECONDS.toNanos(10);

  private final SourceSignature signature;
  private final Class<?> handled;
  private final FallbackAnnotations annotations;
  private final int exceptionIndex;
  private final List<ValueParameter> conversions;
  private final Map<Method, Optional<ValueParameter>> boxedResults = new ConcurrentHashMap<>();
  private final AtomicLong nextWarning = new AtomicLong(System.nanoTime());

  Fallback(SourceSignature signature, Method locked, List<ValueParameter> ofLocked) {
    this.signature = signature;
    this.handled = signature.lastParameter();
    this.annotations = FallbackAnnotations.of(signature, locked);
    this.exceptionIndex = signature.parameters().size() - 1;
    List<ValueParameter> own = KotlinBridge.convertedFor(signature.method(), signature.beanClass());
    this.conversions =
        Stream.concat(ofLocked.stream(), own.stream())
            .filter(parameter -> parameter.index() < exceptionIndex)
            .toList();
  }

  Method method() {
    return signature.method();
  }

  boolean handlesOutage() {
    return handled == LockStoreException.class;
  }

  FallbackAnnotations annotations() {
    return annotations;
  }

  boolean suspends() {
    return signature.suspends();
  }

  /**
   * With an exceeded limit, the fallback would run unlocked just when contention peaks. While
   * grants are withheld, it would run beside the holders that this protects.
   */
  boolean handles(Throwable error) {
    return handled.isInstance(error)
        && (!(error instanceof LockStoreException failure)
            || (failure.isTransient()
                && !failure.isLimitExceeded()
                && !failure.reason().withholdsGrants()));
  }

  /** Calls the fallback itself, with the arguments that {@link #argumentsFor} has returned. */
  @Nullable Object invoke(@Nullable Object bean, @Nullable Object[] arguments) throws Throwable {
    return AopUtils.invokeJoinpointUsingReflection(
        withoutProxies(bean), signature.method(), arguments);
  }

  /** Returns the result in the form that the rest of the call would have returned. */
  @Nullable Object resultFor(LockedMethod locked, Method called, @Nullable Object result) {
    if (locked.result() == ResultType.SUSPENDED && !suspends()) {
      return Mono.justOrEmpty(result);
    }
    return locked.result() == ResultType.BLOCKING ? boxedFor(called, result) : result;
  }

  private @Nullable Object boxedFor(Method called, @Nullable Object result) {
    return boxedResults
        .computeIfAbsent(called, any -> KotlinBridge.boxedResultOf(called, signature.beanClass()))
        .map(value -> value.convert(result, true))
        .orElse(result);
  }

  @Nullable Object[] argumentsFor(@Nullable Object[] given, Throwable error) {
    Method method = signature.method();
    @Nullable Object[] arguments = Arrays.copyOf(given, method.getParameterCount());
    for (ValueParameter parameter : conversions) {
      int index = parameter.index();
      arguments[index] = parameter.convert(given[index], parameter.isBoxedIn(method));
    }
    arguments[exceptionIndex] = error;
    if (suspends()) {
      arguments[exceptionIndex + 1] = given[given.length - 1];
    }
    return arguments;
  }

  /** An inner proxy would apply its advice, and a private method would see its null fields. */
  private @Nullable Object withoutProxies(@Nullable Object bean) {
    Object target = bean == null ? null : AopProxyUtils.getSingletonTarget(bean);
    return signature.method().getDeclaringClass().isInstance(target)
        ? withoutProxies(target)
        : bean;
  }

  void log(LockedMethod locked, Throwable error) {
    String format = "{} runs its fallback: {}";
    long now = System.nanoTime();
    long next = nextWarning.get();
    if (error instanceof LockStoreException
        && now - next >= 0
        && nextWarning.compareAndSet(next, now + WARNING_INTERVAL)) {
      LOG.warn(format, locked, error.getMessage());
    } else {
      LOG.debug(format, locked, error.getMessage());
    }
  }

  @Override
  public String toString() {
    return signature.toString();
  }
}
