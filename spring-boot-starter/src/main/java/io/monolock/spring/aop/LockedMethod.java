// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.env.PropertyResolver;
import org.springframework.scheduling.annotation.Async;

/**
 * A method that is {@link Locked}, and what its annotation says, parsed and checked.
 *
 * @param name for messages
 * @param mayBeSkipped whether a call does nothing while another holder has a key
 * @param locker the name of the locker's bean, empty for the only one
 */
record LockedMethod(
    String name,
    Method method,
    Class<?> beanClass,
    ResultType result,
    boolean mayBeSkipped,
    boolean interruptOnLoss,
    String locker,
    KeyExpressions keys,
    LockSettings settings) {

  /** What the keys are for one call; fails with an IllegalArgumentException that says why. */
  Collection<String> keys(@Nullable Object target, @Nullable Object[] arguments) {
    return keys.evaluate(target, arguments);
  }

  /**
   * @param keys how many there are in this call
   */
  LockOptions options(LockOptions defaults, int keys) {
    return settings.applyTo(defaults, keys);
  }

  @Override
  public String toString() {
    return name;
  }

  /** Reads methods in one application. */
  record Reader(BeanFactory beans, PropertyResolver placeholders) {

    /**
     * @param method of the bean
     * @param type the class of the bean
     */
    LockedMethod read(Method method, Class<?> type, MergedAnnotation<Locked> locked) {
      // perhaps that of an interface, whose parameters may have other names, or the only ones
      Method annotated = (Method) Objects.requireNonNull(locked.getSource());
      return ProxyCheck.isMadeOfInterfaces(type)
          ? read(annotated, annotated.getDeclaringClass(), annotated, locked)
          : read(method, type, annotated, locked);
    }

    private LockedMethod read(
        Method method, Class<?> type, Method annotated, MergedAnnotation<Locked> locked) {
      String name = nameOf(method, type);
      try {
        new ProxyCheck(beans).check(method, type);
        checkAlone(annotated);
        boolean mayBeSkipped = locked.getEnum("onBusy", OnBusy.class) == OnBusy.SKIP;
        boolean interruptOnLoss = locked.getBoolean("interruptOnLoss");
        ResultType result = ResultType.of(method, mayBeSkipped);
        if (result != ResultType.BLOCKING) {
          checkThread(method, type, interruptOnLoss);
        }
        return new LockedMethod(
            name,
            method,
            type,
            result,
            mayBeSkipped,
            interruptOnLoss,
            placeholders.resolveRequiredPlaceholders(locked.getString("locker")),
            KeyExpressions.parse(
                name,
                placeholders.resolveRequiredPlaceholders(locked.getString("key")),
                Arrays.stream(locked.getStringArray("keys"))
                    .map(placeholders::resolveRequiredPlaceholders)
                    .toList(),
                annotated,
                beans),
            LockSettings.parse(locked, placeholders));
      } catch (IllegalArgumentException e) {
        throw new IllegalStateException(name + ": " + e.getMessage(), e);
      }
    }

    /** Spring would give the nearest, and the keys of the others would not be locked. */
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

    /**
     * Rejects settings that assume a dedicated thread, which an asynchronous method does not have.
     */
    private static void checkThread(Method method, Class<?> type, boolean interruptOnLoss) {
      if (interruptOnLoss) {
        throw new IllegalArgumentException(
            "interruptOnLoss applies only to blocking methods. Remove it; asynchronous work is"
                + " cancelled when its lock is lost.");
      }
      if (AnnotatedElementUtils.hasAnnotation(method, Async.class)
          || AnnotatedElementUtils.hasAnnotation(type, Async.class)) {
        throw new IllegalArgumentException(
            "the method is @Async, but would run on the locker's scheduler. Return void, or remove"
                + " @Async and use CompletableFuture.supplyAsync(() -> ..., executor).");
      }
    }

    private static String nameOf(Method method, Class<?> type) {
      return "@Locked on "
          + type.getName()
          + "."
          + method.getName()
          + Arrays.stream(method.getParameterTypes())
              .map(Class::getSimpleName)
              .collect(Collectors.joining(", ", "(", ")"));
    }
  }
}
