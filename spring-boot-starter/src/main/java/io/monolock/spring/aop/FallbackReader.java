// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.springframework.core.BridgeMethodResolver.findBridgedMethod;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.spring.aop.keys.KeyArguments;
import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.aop.signature.SourceSignature;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.context.aot.AbstractAotProcessor;
import org.springframework.core.MethodIntrospector;
import org.springframework.util.ReflectionUtils.MethodFilter;

/** Finds and validates the fallbacks of a locked method. Fails with an IllegalArgumentException. */
final class FallbackReader {

  private static final List<Class<?>> HANDLED =
      List.of(LockNotAcquiredException.class, LockStoreException.class);

  private final String name;
  private final SourceSignature locked;
  private final List<SourceSignature> overloads;

  private FallbackReader(String name, SourceSignature locked) {
    this.name = name;
    this.locked = locked;
    this.overloads =
        methodsNamed(name, locked.beanClass())
            .filter(method -> !method.equals(locked.method()))
            .map(method -> new SourceSignature(method, locked.beanClass()))
            .toList();
  }

  /** Includes inherited methods, after those of the subclass. */
  static Stream<Method> methodsNamed(String name, Class<?> type) {
    MethodFilter named = method -> SourceSignature.declaredName(method).equals(name);
    return MethodIntrospector.selectMethods(type, named).stream()
        .map(method -> KotlinBridge.follow(method, type))
        .distinct();
  }

  /** Returns at most one fallback for each exception type. */
  static List<Fallback> read(
      String name,
      SourceSignature locked,
      KeyArguments arguments,
      ResultType result,
      boolean mayBeSkipped) {
    // AOT processing asks about a bean's declared type, whose subclass may have the fallback.
    boolean isOnlyDeclared =
        Boolean.getBoolean(AbstractAotProcessor.AOT_PROCESSING) || locked.beanClass().isInterface();
    if (name.isEmpty() || isOnlyDeclared) {
      return List.of();
    }
    FallbackReader reader = new FallbackReader(name, locked);
    List<SourceSignature> chosen = reader.chooseAll();
    chosen.forEach(fallback -> reader.check(fallback, result, mayBeSkipped));
    return chosen.stream()
        .map(fallback -> new Fallback(fallback, locked.method(), arguments.parameters()))
        .toList();
  }

  private List<SourceSignature> chooseAll() {
    for (SourceSignature overload : overloads) {
      Class<?> last = overload.lastParameter();
      if (fitsParameters(overload)
          && Throwable.class.isAssignableFrom(last)
          && !HANDLED.contains(last)) {
        throw invalid(overload + " takes an unsupported exception type");
      }
    }
    List<SourceSignature> chosen = HANDLED.stream().flatMap(type -> choose(type).stream()).toList();
    if (chosen.isEmpty()) {
      throw invalid(
          overloads.isEmpty()
              ? name + " does not exist"
              : overloads.get(0) + " has the wrong parameters");
    }
    return chosen;
  }

  private boolean fitsParameters(SourceSignature overload) {
    return overload.parameters().size() == 1 || overload.extendsParametersOf(locked);
  }

  private Optional<SourceSignature> choose(Class<?> exception) {
    List<SourceSignature> fitting =
        withoutShadows(
            overloads.stream()
                .filter(each -> each.lastParameter() == exception && fitsParameters(each))
                .toList());
    List<SourceSignature> full =
        fitting.stream().filter(each -> each.extendsParametersOf(locked)).toList();
    if (full.isEmpty()) {
      rejectUnusedOverloadFor(exception);
    }
    // Kotlin's value classes can give two overloads the same parameter types.
    if (full.stream().map(each -> each.method().getName()).distinct().count() > 1) {
      throw invalid(full.get(0) + " is ambiguous, so it needs a name of its own");
    }
    return Stream.concat(full.stream(), fitting.stream()).findFirst();
  }

  /**
   * If the declaring class has a private fallback, ignores methods that only a subclass declares.
   */
  private List<SourceSignature> withoutShadows(List<SourceSignature> fitting) {
    Class<?> declaring = findBridgedMethod(locked.method()).getDeclaringClass();
    boolean hasPrivate =
        fitting.stream()
            .map(SourceSignature::method)
            .anyMatch(each -> each.getDeclaringClass() == declaring && isPrivate(each));
    if (!hasPrivate) {
      return fitting;
    }
    // Each method that the declaring class can see, or its override.
    List<Method> known =
        methodsNamed(name, declaring)
            .map(
                each ->
                    isPrivate(each)
                        ? each
                        : AopUtils.getMostSpecificMethod(each, locked.beanClass()))
            .map(each -> KotlinBridge.follow(each, locked.beanClass()))
            .toList();
    Predicate<Method> isRelated =
        each ->
            each.getDeclaringClass().isAssignableFrom(declaring)
                || known.contains(each)
                || known.contains(findBridgedMethod(each));
    return fitting.stream().filter(each -> isRelated.test(each.method())).toList();
  }

  private static boolean isPrivate(Method method) {
    return Modifier.isPrivate(method.getModifiers());
  }

  /** A mistyped overload beside a valid one would otherwise go unnoticed until it is needed. */
  private void rejectUnusedOverloadFor(Class<?> exception) {
    for (SourceSignature overload : overloads) {
      if (List.of(overload.method().getParameterTypes()).contains(exception)
          && !fitsParameters(overload)
          && !servesAnotherMethod(overload)) {
        throw invalid(overload + " has the wrong parameters; rename it if it is not a fallback");
      }
    }
  }

  private boolean servesAnotherMethod(SourceSignature overload) {
    Class<?> type = locked.beanClass();
    return LockedAnnotations.annotationsIn(type).entrySet().stream()
        .filter(each -> each.getValue().getString("fallback").equals(name))
        .map(each -> new SourceSignature(LockedAnnotations.ofClass(each.getKey(), type), type))
        .anyMatch(overload::extendsParametersOf);
  }

  private void check(SourceSignature fallback, ResultType result, boolean mayBeSkipped) {
    if (mayBeSkipped && fallback.lastParameter() == LockNotAcquiredException.class) {
      throw new IllegalArgumentException(
          "onBusy = SKIP and the fallback %s both handle a busy lock. Remove SKIP and set waitAtMost = \"0s\", or declare only %s."
              .formatted(fallback, locked.format(name, "LockStoreException")));
    }
    if (fallback.suspends() && Modifier.isStatic(fallback.method().getModifiers())) {
      throw invalid(fallback + " belongs to a companion object, where Spring cannot call it");
    }
    if (!locked.acceptsResultOf(fallback)) {
      throw invalid(fallback + " has a result of an incompatible type or nullability");
    }
    List<String> undeclared = locked.undeclaredExceptionsOf(fallback);
    if (result == ResultType.BLOCKING && !undeclared.isEmpty()) {
      throw invalid(
          fallback + " throws " + undeclared + ", which the locked method does not declare");
    }
  }

  private IllegalArgumentException invalid(String problem) {
    return new IllegalArgumentException(
        "the fallback %s. Declare %s for a busy lock, or %s for a transient store failure. The exception may also be the only parameter."
            .formatted(
                problem,
                locked.format(name, "LockNotAcquiredException"),
                locked.format(name, "LockStoreException")));
  }
}
