// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import java.lang.reflect.Method;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;

/** The root object of a key expression. SpEL reads its properties by reflection. */
public final class KeyRoot {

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

  /** Keeps the getters callable in a native image. */
  public static final class Hints implements RuntimeHintsRegistrar {

    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      hints.reflection().registerType(KeyRoot.class, MemberCategory.INVOKE_PUBLIC_METHODS);
    }
  }
}
