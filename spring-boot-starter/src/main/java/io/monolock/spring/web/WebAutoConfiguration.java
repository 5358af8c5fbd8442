// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.spring.properties.ConditionalOnEnabled;
import io.monolock.spring.properties.WebProperties;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.http.ProblemDetail;
import org.springframework.http.codec.ServerCodecConfigurer;
import org.springframework.web.reactive.DispatcherHandler;
import org.springframework.web.servlet.DispatcherServlet;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerAdapter;

/**
 * Maps lock errors to problem details (RFC 9457) in WebFlux and Spring MVC, for both annotated and
 * functional endpoints. The application's {@code @ExceptionHandler} methods take precedence.
 */
@AutoConfiguration
@ConditionalOnWebApplication
@ConditionalOnClass(ProblemDetail.class)
@ConditionalOnEnabled("monolock.web.enabled")
@EnableConfigurationProperties(WebProperties.class)
public final class WebAutoConfiguration {

  /** Created by Spring. */
  WebAutoConfiguration() {}

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(DispatcherHandler.class)
  @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
  static class WebFlux {
    @Bean
    LockProblemHandler monolockProblemHandler(
        WebProperties properties, ServerCodecConfigurer codecs) {
      return new LockProblemHandler(LockProblems.of(properties), codecs.getWriters());
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(DispatcherServlet.class)
  @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
  static class Mvc {
    @Bean
    LockProblemResolver monolockProblemResolver(
        WebProperties properties, ObjectProvider<RequestMappingHandlerAdapter> adapters) {
      return new LockProblemResolver(
          LockProblems.of(properties),
          adapters
              .orderedStream()
              .flatMap(adapter -> adapter.getMessageConverters().stream())
              .toList());
    }
  }
}
