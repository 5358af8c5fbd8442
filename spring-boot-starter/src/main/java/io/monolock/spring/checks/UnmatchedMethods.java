// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static io.monolock.spring.aop.signature.LockedAnnotations.annotationsIn;
import static io.monolock.spring.aop.signature.LockedAnnotations.nameOf;
import static io.monolock.spring.aop.signature.LockedAnnotations.ofClass;

import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.checks.refusal.Refusal;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.util.ClassUtils;

/** Refuses implementations that a call can reach without the lock of their declaration. */
final class UnmatchedMethods {

  private static final Logger LOG = LoggerFactory.getLogger(UnmatchedMethods.class);

  private UnmatchedMethods() {}

  static List<Refusal> check(LockedClass locked) {
    List<Refusal> refusals = new ArrayList<>(locked.invalidOverrides());
    refusals.addAll(inherited(locked));
    if (!locked.methods().isEmpty()) {
      KotlinBridge.methodsIn(locked.type())
          .forEach(bridge -> refusals.addAll(unpaired(bridge, locked)));
    }
    return refusals;
  }

  /** Finds annotated interface methods that a superclass without that interface implements. */
  private static List<Refusal> inherited(LockedClass locked) {
    Class<?> type = locked.type();
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .flatMap(declaring -> annotationsIn(declaring).keySet().stream())
        .map(declared -> ofClass(declared, type))
        .filter(
            method -> method.getDeclaringClass() != type && !locked.methods().containsKey(method))
        .map(
            method ->
                new Refusal(
                    nameOf(method, type)
                        + ": calls would run without the lock, because the method is inherited from"
                        + " a class that does not implement the annotated interface.",
                    "Override the method in the bean's class."))
        .toList();
  }

  /** Finds overrides that are not matched to their generic declaration, as in a native image. */
  private static List<Refusal> unpaired(Method bridge, LockedClass locked) {
    Class<?> type = locked.type();
    Method resolved = ofClass(bridge, type);
    List<Method> candidates = KotlinBridge.candidatesFor(bridge).toList();
    boolean pairedBySpring =
        candidates.contains(resolved) || !resolved.getReturnType().equals(bridge.getReturnType());
    // A bridge that is not synthetic only calls the default method of an interface.
    if (pairedBySpring
        || !bridge.isSynthetic()
        || !KotlinBridge.follow(bridge, type).equals(bridge)) {
      return List.of();
    }
    List<Method> overloads = candidates.stream().filter(method -> !method.isBridge()).toList();
    List<Refusal> refusals =
        overloads.stream()
            .filter(
                method ->
                    !resultOf(ofClass(method, type), locked).equals(resultOf(resolved, locked)))
            .map(
                method ->
                    new Refusal(
                        nameOf(method, type)
                            + ": some calls may run without the lock, because the function cannot"
                            + " be matched to the generic function that it overrides.",
                        "Move the annotation to a non-generic function of another bean, or use"
                            + " withLock."))
            .toList();
    if (refusals.size() == overloads.size()) {
      return refusals;
    }
    // The bridge may lead to an overload that is locked in the same way.
    refusals.forEach(doubt -> LOG.warn("{}", doubt));
    return List.of();
  }

  private static Optional<LockedDeclaration.Result> resultOf(Method method, LockedClass locked) {
    return Optional.ofNullable(locked.methods().get(method)).map(LockedDeclaration::result);
  }
}
