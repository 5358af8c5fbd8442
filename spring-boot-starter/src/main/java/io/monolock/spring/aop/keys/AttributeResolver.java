// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import io.monolock.spring.Locked;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.config.BeanExpressionContext;
import org.springframework.beans.factory.config.BeanExpressionResolver;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.env.PropertyResolver;

/**
 * Resolves placeholders and then bean expressions in an annotation's attributes, as Spring does for
 * {@code @Scheduled}. Its methods throw IllegalArgumentException if that fails.
 */
public record AttributeResolver(ConfigurableBeanFactory beans, PropertyResolver placeholders) {

  private static final String EXPRESSION_START = "#{";

  private static final String NO_PARAMETERS =
      "A #{...} expression can use beans but not parameters. For a key with a parameter, "
          + KeyAdvice.IN_GENERAL
          + ".";

  /** In SpEL, only a quoted string can contain one. It must not span several strings. */
  private static final Pattern QUOTED_EXPRESSION = Pattern.compile("#\\{[^}'\"]*}");

  /** Returns whether resolving the annotation may create beans. */
  public boolean hasExpressions(MergedAnnotation<Locked> locked) {
    return locked.asMap().values().stream()
        .flatMap(value -> value instanceof String[] texts ? Stream.of(texts) : Stream.of(value))
        .anyMatch(
            value ->
                value instanceof String text && fillPlaceholders(text).contains(EXPRESSION_START));
  }

  public String fillPlaceholders(String text) {
    return placeholders.resolveRequiredPlaceholders(text);
  }

  public String resolve(String text) {
    return evaluate(fillPlaceholders(text));
  }

  /** Resolves the source text of a key expression. */
  public String resolveSpel(String source) {
    return QUOTED_EXPRESSION
        .matcher(fillPlaceholders(source))
        .replaceAll(found -> Matcher.quoteReplacement(evaluate(found.group()).replace("'", "''")));
  }

  private String evaluate(String text) {
    BeanExpressionResolver resolver = beans.getBeanExpressionResolver();
    if (resolver == null || !text.contains(EXPRESSION_START)) {
      return text;
    }
    Object value;
    try {
      value = resolver.evaluate(text, new BeanExpressionContext(beans, null));
    } catch (BeansException e) {
      throw new IllegalArgumentException(
          "cannot evaluate \""
              + text
              + "\": "
              + e.getMostSpecificCause().getMessage()
              + ". "
              + NO_PARAMETERS
              + " For a key with a literal #{, write keys = \"'#' + '{...}'\".",
          e);
    }
    if (value == null) {
      throw new IllegalArgumentException(
          "\""
              + text
              + "\" evaluates to null. Make the expression return a value. "
              + NO_PARAMETERS);
    }
    return KeyTexts.of(value);
  }
}
