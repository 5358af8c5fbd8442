// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import java.time.Duration;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.util.unit.DataSize;

/**
 * Rejects {@code monolock.*} durations without a unit. Spring Boot would read {@code
 * monolock.ttl=30} as milliseconds, although its author probably means seconds. It also adds the
 * accepted spelling to the error for a malformed time or size.
 */
public final class PropertyUnits
    implements ConfigurationPropertiesBindHandlerAdvisor, AopInfrastructureBean {

  private static final ConfigurationPropertyName OURS = ConfigurationPropertyName.of("monolock");
  private static final Pattern NUMBER = Pattern.compile("\\s*[+-]?\\d+\\s*");
  private static final Pattern ZERO = Pattern.compile("\\s*[+-]?0+\\s*");

  @Override
  public BindHandler apply(BindHandler handler) {
    return new AbstractBindHandler(handler) {
      @Override
      public @Nullable Object onSuccess(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
        if (result instanceof Duration && OURS.isAncestorOf(name)) {
          context
              .getBinder()
              .bind(name, Bindable.of(String.class))
              .ifBound(text -> check(name.toString(), text));
        }
        return super.onSuccess(name, target, context, result);
      }

      // The superclass does not pass this on to the application's handlers.
      @Override
      public Object onCreate(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
        return handler.onCreate(name, target, context, result);
      }

      // Spring Boot trims numbers, booleans and enums, but not durations.
      @Override
      public @Nullable Object onFailure(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
          throws Exception {
        Class<?> type = target.getType().resolve();
        if ((type == Duration.class || type == DataSize.class) && OURS.isAncestorOf(name)) {
          String text =
              context.getBinder().bind(name, Bindable.of(String.class)).orElseGet(() -> "");
          if (type == DataSize.class) {
            throw new IllegalArgumentException(
                name + " must be a whole number with B, KB, MB or GB, like 4MB, was " + text);
          }
          return parse(name.toString(), text);
        }
        return super.onFailure(name, target, context, error);
      }
    };
  }

  /** Parses a time with a unit, or fails with an IllegalArgumentException that has the name. */
  public static Duration parse(String name, String text) {
    check(name, text);
    try {
      return DurationStyle.detectAndParse(text.strip());
    } catch (IllegalArgumentException e) {
      throw invalid(name, text); // Spring Boot would show only the cause.
    }
  }

  private static void check(String name, String text) {
    if (NUMBER.matcher(text).matches() && !ZERO.matcher(text).matches()) {
      throw invalid(name, text);
    }
  }

  private static IllegalArgumentException invalid(String name, String text) {
    return new IllegalArgumentException(
        name
            + " must be a time with a unit, like 30s, 500ms or PT30S, was "
            + text
            + ". Write a whole number directly followed by ms, s, m, h or d.");
  }
}
