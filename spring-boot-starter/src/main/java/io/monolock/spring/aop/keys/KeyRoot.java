// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import java.lang.reflect.Method;
import org.jspecify.annotations.Nullable;

/**
 * The root object of a key expression. SpEL reads its properties by reflection. If the class were
 * public, SpEL's compiler would fix the types of {@code #root.args} to those of the first calls.
 */
final class KeyRoot {

  private final Method method;
  private final @Nullable Object[] args;
  private final @Nullable Object target;

  KeyRoot(Method method, @Nullable Object[] args, @Nullable Object target) {
    this.method = method;
    this.args = args;
    this.target = target;
  }

  public Method getMethod() {
    return method;
  }

  public String getMethodName() {
    return method.getName();
  }

  public @Nullable Object[] getArgs() {
    return args;
  }

  public @Nullable Object getTarget() {
    return target;
  }

  public @Nullable Class<?> getTargetClass() {
    return target == null ? null : target.getClass();
  }
}
