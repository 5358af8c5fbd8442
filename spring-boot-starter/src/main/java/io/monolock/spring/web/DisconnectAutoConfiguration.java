// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.spring.properties.ConditionalOnEnabled;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.web.server.WebFilter;

/** Adds the {@link DisconnectFilter} to a WebFlux application. */
@AutoConfiguration
@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
@ConditionalOnClass(WebFilter.class)
@ConditionalOnEnabled("monolock.web.finish-on-disconnect")
class DisconnectAutoConfiguration {

  @Bean
  DisconnectFilter monolockDisconnectFilter() {
    return new DisconnectFilter();
  }
}
