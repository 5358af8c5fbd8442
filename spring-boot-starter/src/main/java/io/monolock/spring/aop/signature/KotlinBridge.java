// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ResolvableType;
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
public record KotlinBridge(Method method, Method target, List<ValueParameter> converted) {

  private static final Map<Class<?>, Routes> BY_CLASS = new ConcurrentReferenceHashMap<>();

  private record Signature(String name, List<Class<?>> parameters) {
    static Signature of(Method method) {
      return new Signature(method.getName(), Arrays.asList(method.getParameterTypes()));
    }
  }

  /** The bridges of a class, and the method in which a call of each one ends. */
  private record Routes(List<KotlinBridge> bridges, Map<Signature, Method> ends) {}

  /** Returns the declared and inherited bridges of a class whose targets are known. */
  public static List<KotlinBridge> in(Class<?> type) {
    return routesIn(type).bridges();
  }

  private static Routes routesIn(Class<?> type) {
    // Every call comes here, and only the lookup is lock-free.
    Routes known = BY_CLASS.get(type);
    return known != null ? known : BY_CLASS.computeIfAbsent(type, KotlinBridge::readRoutes);
  }

  private static Routes readRoutes(Class<?> type) {
    List<KotlinBridge> bridges = readAll(type);
    Map<Signature, Method> ends = new HashMap<>();
    bridges.forEach(bridge -> ends.putIfAbsent(Signature.of(bridge.method), bridge.target));
    // A subclass can turn the target into another bridge.
    for (int step = 1; step < bridges.size(); step++) {
      ends.replaceAll((called, reached) -> ends.getOrDefault(Signature.of(reached), reached));
    }
    return new Routes(bridges, Map.copyOf(ends));
  }

  private static List<KotlinBridge> readAll(Class<?> type) {
    try {
      return methodsIn(type).flatMap(method -> BridgeReader.read(method).stream()).toList();
    } catch (IllegalStateException | LinkageError missingClass) {
      return List.of();
    }
  }

  /** Returns the bridge methods that calls can reach, in the same order in every process. */
  public static Stream<Method> methodsIn(Class<?> type) {
    return allMethods(type)
        .filter(Method::isBridge)
        .filter(method -> KotlinDetector.isKotlinType(method.getDeclaringClass()))
        .filter(method -> method.equals(ClassUtils.getMostSpecificMethod(method, type)))
        .sorted(Comparator.comparing(Method::toString));
  }

  /** Returns the methods that a bridge may call: the override and its overloads. */
  public static Stream<Method> candidatesFor(Method bridge) {
    return allMethods(bridge.getDeclaringClass())
        .filter(method -> method.getParameterCount() == bridge.getParameterCount())
        .filter(method -> !Modifier.isStatic(method.getModifiers()))
        .filter(method -> sourceName(method).equals(sourceName(bridge)))
        .filter(method -> !haveSameSignature(method, bridge));
  }

  /** Returns the method that a call is forwarded to, or the argument if it reaches no bridge. */
  public static Method follow(Method called, Class<?> type) {
    Map<Signature, Method> ends = routesIn(type).ends();
    return ends.isEmpty() ? called : ends.getOrDefault(Signature.of(called), called);
  }

  /** Returns the parameters that any bridge to the method's function converts. */
  public static List<ValueParameter> convertedFor(Method method, Class<?> type) {
    return leadingTo(method, type).flatMap(bridge -> bridge.converted.stream()).toList();
  }

  public static Stream<KotlinBridge> leadingTo(Method method, Class<?> type) {
    Method function = follow(method, type);
    return in(type).stream()
        .filter(bridge -> haveSameSignature(follow(bridge.target, type), function));
  }

  /** Returns the conversion of the result if the called method is a bridge that boxes it. */
  public static Optional<ValueParameter> boxedResultOf(Method called, Class<?> type) {
    return in(type).stream()
        .filter(bridge -> haveSameSignature(bridge.method, called))
        .map(bridge -> ResolvableType.forMethodReturnType(bridge.declaration(), type).toClass())
        .filter(KotlinDetector::isInlineClass)
        .findFirst()
        .map(declared -> ValueParameter.of(-1, declared, true));
  }

  /** Returns the generic function that the bridge overrides. */
  public Method declaration() {
    Class<?> owner = method.getDeclaringClass();
    return Stream.concat(Stream.of(owner), ClassUtils.getAllInterfacesForClassAsSet(owner).stream())
        .flatMap(KotlinBridge::allMethods)
        .filter(declared -> !declared.isBridge() && haveSameSignature(declared, method))
        .findFirst()
        .orElse(method);
  }

  /** Removes the suffixes that Kotlin adds for value classes and internal visibility. */
  public static String sourceName(Method method) {
    return method.getName().split("[-$]", 2)[0];
  }

  private static boolean haveSameSignature(Method first, Method second) {
    return Signature.of(first).equals(Signature.of(second));
  }

  private static Stream<Method> allMethods(Class<?> type) {
    return Stream.concat(
            Stream.of(ReflectionUtils.getAllDeclaredMethods(type)), Stream.of(type.getMethods()))
        .distinct();
  }
}
