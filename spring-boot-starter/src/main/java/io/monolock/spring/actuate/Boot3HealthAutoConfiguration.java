// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** The counterpart of {@link HealthAutoConfiguration} for Spring Boot 3.5. */
@AutoConfiguration(after = MonolockAutoConfiguration.class)
@ConditionalOnClass(name = Boot3HealthContributor.INDICATOR)
@ConditionalOnBean(LockStore.class)
@Conditional(Boot3HealthAutoConfiguration.Enabled.class)
@ImportRuntimeHints(Boot3HealthContributor.Hints.class)
class Boot3HealthAutoConfiguration {

  /** The wildcard makes Spring ask the factory for the type of the bean. */
  @Bean
  @ConditionalOnMissingBean(name = {"monolockHealthIndicator", "monolockHealthContributor"})
  FactoryBean<?> monolockHealthContributor(
      ConfigurableListableBeanFactory beans, Environment environment) {
    return new Boot3HealthContributor(beans, environment);
  }

  static final class Enabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      Environment environment = context.getEnvironment();
      boolean byDefault =
          environment.getProperty("management.health.defaults.enabled", Boolean.class, true);
      return environment.getProperty(
          "management.health.monolock.enabled", Boolean.class, byDefault);
    }
  }
}
