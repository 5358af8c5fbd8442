// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.spring.properties.BooleanProperties;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.web.server.WebFilter;

/** Adds the {@link DisconnectFilter} to a WebFlux application. */
@AutoConfiguration
@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
@ConditionalOnClass(WebFilter.class)
@Conditional(DisconnectAutoConfiguration.Enabled.class)
class DisconnectAutoConfiguration {

  @Bean
  DisconnectFilter monolockDisconnectFilter() {
    return new DisconnectFilter();
  }

  static final class Enabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return BooleanProperties.get(
          context.getEnvironment(), "monolock.web.finish-on-disconnect", true);
    }
  }
}
