// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import java.time.Duration;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.health.autoconfigure.contributor.CompositeReactiveHealthContributorConfiguration;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.ReactiveHealthContributor;
import org.springframework.boot.health.contributor.ReactiveHealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/**
 * Reports the health of the {@link LockStore} beans as the component {@code monolock} on Spring
 * Boot 4. Spring Boot 3.5 gets an equivalent component. Disable either with {@code
 * management.health.monolock.enabled=false}.
 */
@AutoConfiguration(after = MonolockAutoConfiguration.class)
@ConditionalOnClass({ReactiveHealthIndicator.class, ConditionalOnEnabledHealthIndicator.class})
@ConditionalOnBean(LockStore.class)
@ConditionalOnEnabledHealthIndicator("monolock")
public final class HealthAutoConfiguration {

  /** Created by Spring. An argument would make it look up beans by type before they are due. */
  HealthAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean(name = {"monolockHealthIndicator", "monolockHealthContributor"})
  ReactiveHealthContributor monolockHealthContributor(
      ConfigurableListableBeanFactory beans, Environment environment) {
    Duration timeout = StoreHealthCheck.commandTimeout(environment);
    return new CompositeReactiveHealthContributorConfiguration<StoreHealthIndicator, LockStore>(
        store -> new StoreHealthIndicator(new StoreHealthCheck(store, timeout, beans))) {
      ReactiveHealthContributor forAllStores() {
        return createContributor(beans, LockStore.class);
      }
    }.forAllStores();
  }
}
