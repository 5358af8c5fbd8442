// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.DeferredResults;
import io.monolock.spring.aop.signature.KotlinBridge;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns about overrides of generic Kotlin functions that calls may reach without the lock. */
final class BridgeWarnings {

  private static final Logger LOG = LoggerFactory.getLogger(BridgeWarnings.class);

  private BridgeWarnings() {}

  /**
   * Reports an override that cannot be locked, unless the lock of its bridge covers every call.
   *
   * @param exposed whether the bean's proxy has the override
   */
  static void warnAboutInvalidOverride(
      Method bridge, Method override, boolean exposed, IllegalStateException problem) {
    boolean hidesLazyResult = hasDeferredResult(override) && !hasDeferredResult(bridge);
    if (hidesLazyResult || exposed) {
      LOG.warn(
          "{} Until then, calls of this override may fail or run without the lock.",
          problem.getMessage());
    }
  }

  /** Reports overrides that are not matched to their generic declaration, as in a native image. */
  static void warnAboutUnpaired(Class<?> type, Map<Method, LockedMethod> found) {
    for (Method bridge : KotlinBridge.methodsIn(type).toList()) {
      Method resolved = LockedMethods.ofClass(bridge, type);
      List<Method> candidates = KotlinBridge.candidatesFor(bridge).toList();
      boolean pairedBySpring =
          candidates.contains(resolved) || !resolved.getReturnType().equals(bridge.getReturnType());
      if (pairedBySpring || !KotlinBridge.follow(bridge, type).equals(bridge)) {
        continue;
      }
      candidates.stream()
          // A bridge that is not synthetic only calls the default method of an interface.
          .filter(candidate -> bridge.isSynthetic() && !candidate.isBridge())
          .filter(
              candidate ->
                  !resultOf(found.get(LockedMethods.ofClass(candidate, type)))
                      .equals(resultOf(found.get(resolved))))
          .forEach(
              candidate ->
                  LOG.warn(
                      "{}: some calls may run without the lock, because the function cannot be matched"
                          + " to the generic function that it overrides. Move the annotation to a"
                          + " non-generic function of another bean, or use withLock.",
                      LockedMethod.nameOf(candidate, type)));
    }
  }

  private static boolean hasDeferredResult(Method method) {
    return DeferredResults.isDeferred(new DeclaredResult(method).rawType());
  }

  private static Optional<ResultType> resultOf(@Nullable LockedMethod method) {
    return Optional.ofNullable(method).map(LockedMethod::result);
  }
}
