// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.properties.EndpointProperties;
import org.springframework.aot.hint.annotation.RegisterReflectionForBinding;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/**
 * Provides the Actuator endpoint {@code locks}, which shows what this instance holds and waits for.
 * Over HTTP it also lists the locks of all instances and, with {@code
 * monolock.endpoint.force-release-enabled=true}, force-releases a key. Expose it with {@code
 * management.endpoints.web.exposure.include}.
 */
@AutoConfiguration(after = MonolockAutoConfiguration.class)
@ConditionalOnClass({Endpoint.class, ConditionalOnAvailableEndpoint.class})
@ConditionalOnBean(ReactiveLocker.class)
@ConditionalOnAvailableEndpoint(LocksEndpoint.class)
@EnableConfigurationProperties(EndpointProperties.class)
public final class EndpointAutoConfiguration {

  /** Created by Spring. */
  EndpointAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean
  LocksEndpoint monolockLocksEndpoint(ListableBeanFactory beans) {
    return new LocksEndpoint(beans.getBeansOfType(ReactiveLocker.class));
  }

  @Bean
  @ConditionalOnMissingBean
  @RegisterReflectionForBinding({
    StoredLocks.Listing.class,
    LocksWebExtension.Release.class,
    LocksWebExtension.Failure.class
  })
  LocksWebExtension monolockLocksWebExtension(
      LocksEndpoint endpoint, EndpointProperties properties, Environment environment) {
    String keyPrefix =
        Binder.get(environment).bind("monolock.key-prefix", String.class).orElseGet(() -> "");
    return new LocksWebExtension(endpoint, properties, new EndpointHints(keyPrefix));
  }
}
