// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * Gives key expressions the same arguments whether or not a call comes through a {@link
 * KotlinBridge}.
 *
 * @param annotated the declaration that has the annotation
 * @param parameters the parameters whose form depends on the caller
 */
record KeyArguments(Method annotated, List<ValueParameter> parameters) {

  /**
   * Evaluates the keys with the arguments as the annotated method declares them, and if that fails,
   * with their other form. Both {@code #id} and {@code #id.text} therefore work.
   */
  Collection<String> evaluate(KeyExpressions keys, MethodInvocation call) {
    if (parameters.isEmpty()) {
      return keys.evaluate(call.getThis(), call.getArguments());
    }
    Predicate<ValueParameter> declaredBoxed = parameter -> parameter.isBoxedIn(annotated);
    try {
      return keys.evaluate(call.getThis(), convert(call, declaredBoxed));
    } catch (IllegalArgumentException | ClassCastException first) {
      boolean wereBoxed = parameters.stream().allMatch(declaredBoxed);
      try {
        return keys.evaluate(call.getThis(), convert(call, parameter -> !wereBoxed));
      } catch (RuntimeException second) {
        first.addSuppressed(second);
        throw first;
      }
    }
  }

  private @Nullable Object[] convert(MethodInvocation call, Predicate<ValueParameter> boxed) {
    @Nullable Object[] given = call.getArguments();
    @Nullable Object[] converted = given.clone();
    for (ValueParameter parameter : parameters) {
      int index = parameter.index();
      converted[index] = parameter.convert(given[index], boxed.test(parameter));
    }
    return converted;
  }
}
