// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.springframework.context.ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME;

import io.monolock.spring.aop.context.AopInternals;
import io.monolock.spring.aop.context.AutomaticPropagation;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.core.env.Environment;
import reactor.core.publisher.Hooks;

/** Configures how thread-bound values reach asynchronous locked methods. */
@Configuration(proxyBeanMethods = false)
@ImportRuntimeHints({AopInternals.Hints.class, AutomaticPropagation.Hints.class})
final class ContextPropagationConfiguration {

  /**
   * Applies Spring Boot's property, which Boot 4 reads only if its Reactor module is present.
   * Enabling the hook twice is harmless.
   */
  @Bean
  static BeanFactoryPostProcessor monolockContextPropagation() {
    return beans -> {
      Environment environment = beans.getBean(ENVIRONMENT_BEAN_NAME, Environment.class);
      if ("auto"
          .equalsIgnoreCase(
              environment.getProperty("spring.reactor.context-propagation", "").trim())) {
        Hooks.enableAutomaticContextPropagation();
      }
    };
  }
}
