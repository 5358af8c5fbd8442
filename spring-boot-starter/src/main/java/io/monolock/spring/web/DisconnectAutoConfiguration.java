// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.context.properties.bind.Binder;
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

  /** Binds the value, unlike a property condition, which treats "true " or "on" as false. */
  static final class Enabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return Binder.get(context.getEnvironment())
          .bind("monolock.web.finish-on-disconnect", Boolean.class)
          .orElseGet(() -> true);
    }
  }
}
