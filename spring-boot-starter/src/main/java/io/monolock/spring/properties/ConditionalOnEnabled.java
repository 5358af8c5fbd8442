// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Matches unless a Boolean property is false. Spring Boot's property conditions would take "true "
 * and "on" for false, and silently turn off a protection.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Conditional(ConditionalOnEnabled.OnEnabled.class)
public @interface ConditionalOnEnabled {

  /** Returns the name of the property. */
  String value();

  /** Evaluates the annotation. */
  final class OnEnabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      String name = metadata.getAnnotations().get(ConditionalOnEnabled.class).getString("value");
      return BooleanProperties.get(context.getEnvironment(), name, true);
    }
  }
}
