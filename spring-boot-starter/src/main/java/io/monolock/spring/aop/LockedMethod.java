// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.aop.keys.AttributeResolver;
import io.monolock.spring.aop.keys.KeyArguments;
import io.monolock.spring.aop.keys.KeyExpressions;
import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.aop.signature.SourceSignature;
import io.monolock.spring.checks.LockedDeclaration;
import io.monolock.spring.transaction.LockRequest.Declaration;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.function.SingletonSupplier;

/**
 * A {@link Locked} method with its parsed and validated attributes.
 *
 * @param name for messages
 * @param mayBeSkipped whether a call does nothing while another holder has a key
 */
record LockedMethod(
    String name,
    Method method,
    Class<?> beanClass,
    ResultType result,
    boolean mayBeSkipped,
    boolean interruptOnLoss,
    KeyArguments arguments,
    List<Fallback> fallbacks,
    Supplier<Attributes> attributes) {

  static boolean isAsync(Method method, Class<?> beanClass) {
    return AnnotatedElementUtils.hasAnnotation(method, Async.class)
        || AnnotatedElementUtils.hasAnnotation(beanClass, Async.class);
  }

  /**
   * The attributes that can contain expressions.
   *
   * @param locker the name of the locker's bean, empty for the only one
   */
  record Attributes(String locker, KeyExpressions keys, LockSettings settings) {}

  String locker() {
    return attributes.get().locker();
  }

  LockSettings settings() {
    return attributes.get().settings();
  }

  /** Evaluates the keys; fails with a constraint violation or an IllegalArgumentException. */
  Collection<String> keys(MethodInvocation call) {
    try {
      return arguments.evaluate(attributes.get().keys(), call);
    } catch (RuntimeException e) {
      throw ArgumentValidation.violationOr(e, call);
    }
  }

  /**
   * @param keys the number of keys in this call
   */
  LockOptions options(LockOptions defaults, int keys) {
    return settings().applyTo(defaults, keys);
  }

  Declaration declaration() {
    return new Declaration(name, method, beanClass, mayBeSkipped);
  }

  LockedDeclaration describe(MergedAnnotation<Locked> annotation) {
    LockedDeclaration.Result kind =
        switch (result) {
          case BLOCKING -> LockedDeclaration.Result.PLAIN;
          case SUSPENDED -> LockedDeclaration.Result.SUSPENDED;
          case MONO, FUTURE, ASYNC_FUTURE -> LockedDeclaration.Result.SINGLE;
          case FLUX -> LockedDeclaration.Result.STREAM;
        };
    return new LockedDeclaration(
        name,
        method,
        beanClass,
        annotation,
        kind,
        isAsync(method, beanClass),
        fallbacks.stream().map(Fallback::method).toList());
  }

  @Override
  public String toString() {
    return name;
  }

  /** Reads methods in one application. */
  record Reader(BeanFactory beans, AttributeResolver resolver) {

    /**
     * @param method the bean's method
     * @param function the target if the method is a {@link KotlinBridge}, or else the method
     * @param type the class of the bean
     */
    LockedMethod read(
        Method method, Method function, Class<?> type, MergedAnnotation<Locked> locked) {
      // This may be an interface's method, whose parameter names may differ or be the only ones
      // available.
      Method annotated = (Method) Objects.requireNonNull(locked.getSource());
      return ProxyCheck.needsInterfaceProxy(type)
          ? read(annotated, annotated, annotated.getDeclaringClass(), type, annotated, locked)
          : read(method, function, type, type, annotated, locked);
    }

    private LockedMethod read(
        Method method,
        Method function,
        Class<?> type,
        Class<?> actualType,
        Method annotated,
        MergedAnnotation<Locked> locked) {
      String name = LockedAnnotations.nameOf(function, type);
      return naming(
          name,
          () -> {
            new ProxyCheck(beans).check(function, type);
            checkAlone(annotated);
            boolean mayBeSkipped = locked.getEnum("onBusy", OnBusy.class) == OnBusy.SKIP;
            boolean interruptOnLoss = locked.getBoolean("interruptOnLoss");
            boolean async = isAsync(method, type) || isAsync(function, type);
            ResultType result = ResultType.of(function, mayBeSkipped, async);
            if (async && !result.blocks()) {
              throw new IllegalArgumentException(
                  "@Async does not support reactive results. Remove @Async, or return a"
                      + " CompletableFuture, as from toFuture(). Work that the method starts with"
                      + " subscribe() would run without the lock.");
            }
            KeyExpressions.checkLiteral(
                resolver.fillPlaceholders(locked.getString("key")), annotated);
            // Expressions wait for the first use, because they may refer to the bean in creation.
            Supplier<Attributes> attributes =
                resolver.hasExpressions(locked)
                    ? SingletonSupplier.of(
                        () -> naming(name, () -> resolve(name, annotated, locked)))
                    : SingletonSupplier.of(resolve(name, annotated, locked));
            var arguments = new KeyArguments(annotated, KotlinBridge.convertedFor(method, type));
            List<Fallback> fallbacks =
                FallbackReader.read(
                    locked.getString("fallback"),
                    new SourceSignature(function, actualType),
                    arguments,
                    result,
                    mayBeSkipped);
            return new LockedMethod(
                name,
                method,
                type,
                result,
                mayBeSkipped,
                interruptOnLoss,
                arguments,
                fallbacks,
                attributes);
          });
    }

    private Attributes resolve(String name, Method annotated, MergedAnnotation<Locked> locked) {
      return new Attributes(
          resolver.resolve(locked.getString("locker")),
          KeyExpressions.parse(
              name,
              resolver.resolve(locked.getString("key")),
              Arrays.stream(locked.getStringArray("keys")).map(resolver::resolveSpel).toList(),
              annotated,
              beans),
          LockSettings.parse(locked, resolver::resolve));
    }

    private static <T> T naming(String name, Supplier<T> step) {
      try {
        return step.get();
      } catch (IllegalArgumentException e) {
        throw new IllegalStateException(name + ": " + e.getMessage(), e);
      }
    }

    /**
     * Rejects several annotations, because Spring would use only the nearest and leave the other
     * keys unlocked.
     */
    private static void checkAlone(Method annotated) {
      List<String> all =
          MergedAnnotations.from(annotated).stream(Locked.class)
              .map(one -> "@" + one.getRoot().getType().getSimpleName())
              .toList();
      if (all.size() > 1) {
        throw new IllegalArgumentException(
            "only one of " + all + " would take effect. Use one annotation with all keys.");
      }
    }
  }
}
