// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import io.monolock.store.LockKeys;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.expression.EvaluationException;
import org.springframework.expression.Expression;
import org.springframework.expression.ParseException;
import org.springframework.expression.TypeConverter;
import org.springframework.expression.common.LiteralExpression;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ObjectUtils;

/**
 * Evaluates the keys of a call from expressions that are parsed once. A literal key is a constant
 * expression.
 */
public final class KeyExpressions {

  private static final SpelExpressionParser PARSER = new SpelExpressionParser();
  private static final Pattern VARIABLE = Pattern.compile("[#{](\\w+)");
  private static final TypeConverter TEXTS = new KeyTexts();
  private static final ParameterNameDiscoverer NAMES = new DefaultParameterNameDiscoverer();

  private final String owner;
  private final List<? extends Expression> expressions;
  private final Method method;
  private final BeanFactoryResolver beans;

  private KeyExpressions(
      String owner,
      List<? extends Expression> expressions,
      Method method,
      BeanFactoryResolver beans) {
    this.owner = owner;
    this.expressions = expressions;
    this.method = method;
    this.beans = beans;
  }

  /**
   * Fails with an IllegalArgumentException if an expression can never produce a key.
   *
   * @param owner the annotated method, for messages
   * @param key the literal key, or empty if there are expressions
   * @param method the method whose parameters the expressions may use
   */
  public static KeyExpressions parse(
      String owner, String key, List<String> texts, Method method, BeanFactory beans) {
    if (key.isEmpty() == texts.isEmpty()) {
      throw new IllegalArgumentException(
          "set either key (a literal) or keys (SpEL expressions); found "
              + (key.isEmpty() ? "neither" : "both. To combine them, " + KeyAdvice.IN_GENERAL));
    }
    Set<String> variables = variablesOf(method);
    List<SpelExpression> expressions = texts.stream().map(text -> parsed(text, variables)).toList();
    expressions.forEach(expression -> ExpressionCheck.check(expression, variables));
    return new KeyExpressions(
        owner,
        key.isEmpty() ? expressions : List.of(new LiteralExpression(key)),
        method,
        new BeanFactoryResolver(beans));
  }

  /** Rejects a literal key that looks like an expression, because all calls would share it. */
  public static void checkLiteral(String key, Method method) {
    Set<String> variables = variablesOf(method);
    Matcher variable = VARIABLE.matcher(key);
    while (variable.find()) {
      if (variables.contains(variable.group(1))) {
        throw new IllegalArgumentException(
            "key is a literal and cannot refer to the parameter #"
                + variable.group(1)
                + ". Use an expression in keys instead: "
                + KeyAdvice.forLiteral(key, variables));
      }
    }
  }

  private static SpelExpression parsed(String text, Set<String> variables) {
    try {
      return PARSER.parseRaw(text);
    } catch (ParseException | IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "the expression \""
              + text
              + "\" cannot be parsed: "
              + e.getMessage()
              + (text.isEmpty() ? "" : "; " + KeyAdvice.of(text, variables)),
          e);
    }
  }

  private static Set<String> variablesOf(Method method) {
    Set<String> names = new LinkedHashSet<>();
    @Nullable String @Nullable [] parameters = NAMES.getParameterNames(method);
    if (parameters != null) {
      Stream.of(parameters).flatMap(Stream::ofNullable).forEach(names::add);
    }
    for (int i = 0; i < method.getParameterCount(); i++) {
      names.add("p" + i);
      names.add("a" + i);
    }
    names.add("root");
    names.add("this");
    return names;
  }

  /** Fails with an IllegalArgumentException that names the method and the expression. */
  public Collection<String> evaluate(@Nullable Object target, @Nullable Object[] arguments) {
    MethodBasedEvaluationContext context =
        new MethodBasedEvaluationContext(
            new KeyRoot(method, arguments, target), method, arguments, NAMES);
    context.setBeanResolver(beans);
    context.setTypeConverter(TEXTS);
    Set<String> keys = new LinkedHashSet<>();
    for (Expression expression : expressions) {
      try {
        addKeys(keys, expression.getValue(context));
      } catch (EvaluationException | IllegalArgumentException | IllegalStateException e) {
        throw new IllegalArgumentException(
            owner
                + ": the expression \""
                + expression.getExpressionString()
                + "\" failed to produce a key: "
                + e.getMessage(),
            e);
      }
    }
    return keys;
  }

  private static void addKeys(Set<String> keys, @Nullable Object value) {
    if (value instanceof Collection<?> several) {
      addAll(keys, several);
    } else if (value != null && value.getClass().isArray() && !(value instanceof byte[])) {
      addAll(keys, Arrays.asList(ObjectUtils.toObjectArray(value)));
    } else {
      keys.add(key(value));
    }
  }

  private static void addAll(Set<String> keys, Collection<?> several) {
    if (several.isEmpty()) {
      throw new IllegalArgumentException("expected at least one key, got none");
    }
    for (Object one : several) {
      if (keys.add(key(one)) && keys.size() > LockKeys.MAX_KEYS) {
        throw new IllegalArgumentException(
            "expected at most " + LockKeys.MAX_KEYS + " keys, got " + several.size());
      }
    }
  }

  private static String key(@Nullable Object value) {
    String key = value == null ? "" : KeyTexts.of(value);
    if (key.isEmpty()) {
      throw new IllegalArgumentException(
          "expected a non-empty key, got " + (value == null ? "null" : "an empty string"));
    }
    return key;
  }

  /** Keeps the getters of {@link KeyRoot} callable in a native image. */
  public static final class Hints implements RuntimeHintsRegistrar {

    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      hints.reflection().registerType(KeyRoot.class, MemberCategory.INVOKE_PUBLIC_METHODS);
    }
  }
}
