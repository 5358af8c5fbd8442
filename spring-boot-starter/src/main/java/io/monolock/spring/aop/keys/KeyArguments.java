// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.aop.signature.ValueParameter;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.expression.spel.SpelEvaluationException;
import org.springframework.expression.spel.SpelMessage;

/**
 * Gives key expressions the same arguments whether or not a call comes through a {@link
 * KotlinBridge}.
 *
 * @param annotated the declaration that has the annotation
 * @param parameters the parameters whose form depends on the caller
 */
public record KeyArguments(Method annotated, List<ValueParameter> parameters) {

  private static final Set<SpelMessage> TYPE_MISMATCHES =
      Set.of(
          SpelMessage.PROPERTY_OR_FIELD_NOT_READABLE,
          SpelMessage.PROPERTY_OR_FIELD_NOT_READABLE_ON_NULL, // A value class can wrap null.
          SpelMessage.METHOD_NOT_FOUND,
          SpelMessage.CONSTRUCTOR_NOT_FOUND,
          SpelMessage.TYPE_CONVERSION_ERROR,
          SpelMessage.OPERATOR_NOT_SUPPORTED_BETWEEN_TYPES,
          SpelMessage.NOT_COMPARABLE,
          SpelMessage.INDEXING_NOT_SUPPORTED_FOR_TYPE,
          SpelMessage.PROJECTION_NOT_SUPPORTED_ON_TYPE,
          SpelMessage.INVALID_TYPE_FOR_SELECTION);

  /**
   * Evaluates the keys with the arguments as the annotated method declares them, and if their types
   * do not fit, with their other form. Both {@code #id} and {@code #id.text} therefore work.
   */
  public Collection<String> evaluate(KeyExpressions keys, MethodInvocation call) {
    if (parameters.isEmpty()) {
      return keys.evaluate(call.getThis(), call.getArguments());
    }
    Predicate<ValueParameter> declaredBoxed = parameter -> parameter.isBoxedIn(annotated);
    try {
      return keys.evaluate(call.getThis(), convert(call, declaredBoxed));
    } catch (IllegalArgumentException | ClassCastException first) {
      if (!isTypeMismatch(first)) {
        throw first;
      }
      boolean wereBoxed = parameters.stream().allMatch(declaredBoxed);
      try {
        return keys.evaluate(call.getThis(), convert(call, parameter -> !wereBoxed));
      } catch (RuntimeException second) {
        first.addSuppressed(second);
        throw first;
      }
    }
  }

  /** A refused value stays refused, although its other form may give a key like "Id(text=)". */
  private static boolean isTypeMismatch(RuntimeException failure) {
    Throwable cause = failure.getCause();
    return failure instanceof ClassCastException
        || cause instanceof KeyTexts.UnsupportedTypeException
        || (cause instanceof SpelEvaluationException spel
            && TYPE_MISMATCHES.contains(spel.getMessageCode()));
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
