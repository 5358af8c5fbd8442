// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.springframework.core.KotlinDetector;
import org.springframework.util.ClassUtils;
import org.springframework.util.ConcurrentReferenceHashMap;
import org.springframework.util.ReflectionUtils;

/**
 * A method that the Kotlin compiler generates to forward calls from a generic declaration to its
 * override. Spring pairs the two by name and parameter types, which fails when Kotlin mangles the
 * name or unboxes a parameter.
 *
 * @param target the method that the bridge calls
 * @param converted the parameters that the bridge boxes or unboxes
 */
record KotlinBridge(Method method, Method target, List<ValueParameter> converted) {

  private static final Map<Class<?>, List<KotlinBridge>> BY_CLASS =
      new ConcurrentReferenceHashMap<>();

  /** Returns the declared and inherited bridges of a class whose targets are known. */
  static List<KotlinBridge> in(Class<?> type) {
    return BY_CLASS.computeIfAbsent(type, KotlinBridge::readAll);
  }

  private static List<KotlinBridge> readAll(Class<?> type) {
    try {
      return methodsIn(type).flatMap(method -> BridgeReader.read(method).stream()).toList();
    } catch (IllegalStateException | LinkageError missingClass) {
      return List.of();
    }
  }

  /** Returns the bridge methods that calls can reach, in the same order in every process. */
  static Stream<Method> methodsIn(Class<?> type) {
    return allMethods(type)
        .filter(Method::isBridge)
        .filter(method -> KotlinDetector.isKotlinType(method.getDeclaringClass()))
        .filter(method -> method.equals(ClassUtils.getMostSpecificMethod(method, type)))
        .sorted(Comparator.comparing(Method::toString));
  }

  /** Returns the methods that a bridge may call: the override and its overloads. */
  static Stream<Method> candidatesFor(Method bridge) {
    return allMethods(bridge.getDeclaringClass())
        .filter(method -> method.getParameterCount() == bridge.getParameterCount())
        .filter(method -> !Modifier.isStatic(method.getModifiers()))
        .filter(method -> sourceName(method).equals(sourceName(bridge)))
        .filter(method -> !haveSameSignature(method, bridge));
  }

  /** Returns the method that a call is forwarded to, or the argument if it reaches no bridge. */
  static Method follow(Method called, Class<?> type) {
    List<KotlinBridge> bridges = in(type);
    Method reached = called;
    // A subclass can turn the target into another bridge.
    for (int step = 0; step < bridges.size(); step++) {
      for (KotlinBridge bridge : bridges) {
        if (haveSameSignature(bridge.method, reached)) {
          reached = bridge.target;
        }
      }
    }
    return reached;
  }

  /** Returns the parameters that any bridge to the method's function converts. */
  static List<ValueParameter> convertedFor(Method method, Class<?> type) {
    return leadingTo(method, type).flatMap(bridge -> bridge.converted.stream()).toList();
  }

  static Stream<KotlinBridge> leadingTo(Method method, Class<?> type) {
    Method function = follow(method, type);
    return in(type).stream()
        .filter(bridge -> haveSameSignature(follow(bridge.target, type), function));
  }

  /** Returns the generic function that the bridge overrides. */
  Method declaration() {
    Class<?> owner = method.getDeclaringClass();
    return Stream.concat(Stream.of(owner), ClassUtils.getAllInterfacesForClassAsSet(owner).stream())
        .flatMap(KotlinBridge::allMethods)
        .filter(declared -> !declared.isBridge() && haveSameSignature(declared, method))
        .findFirst()
        .orElse(method);
  }

  /** Removes the suffixes that Kotlin adds for value classes and internal visibility. */
  static String sourceName(Method method) {
    return method.getName().split("[-$]", 2)[0];
  }

  private static boolean haveSameSignature(Method first, Method second) {
    return first.getName().equals(second.getName())
        && Arrays.equals(first.getParameterTypes(), second.getParameterTypes());
  }

  private static Stream<Method> allMethods(Class<?> type) {
    return Stream.concat(
            Stream.of(ReflectionUtils.getAllDeclaredMethods(type)), Stream.of(type.getMethods()))
        .distinct();
  }
}
