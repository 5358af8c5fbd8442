// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static java.util.Objects.requireNonNull;

import io.monolock.spring.properties.BooleanProperties;
import java.io.IOException;
import java.lang.reflect.Method;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.http.server.reactive.ChannelSendOperator;
import org.springframework.http.server.reactive.HttpHandler;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Cancels a WebFlux response body whose first write fails, as when the client has just left. Spring
 * Framework before 7.0.11 abandons such a body, so a lock around it would be refreshed until its
 * maximum hold time.
 */
@AutoConfiguration
@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
@ConditionalOnClass(ChannelSendOperator.class)
class FailedWritesAutoConfiguration {

  @Bean
  @Conditional(EnabledAndNeeded.class)
  @ImportRuntimeHints(CancellingResponse.Hints.class)
  static HandlerPostProcessor monolockFailedWrites() {
    return new HandlerPostProcessor();
  }

  /**
   * Wraps the server's handler. A {@code WebFilter} would miss the bodies that exception handlers
   * write, and an {@code HttpHandlerDecoratorFactory} is a {@code Function} bean, which Spring
   * Cloud Stream would take for a message handler.
   */
  static final class HandlerPostProcessor
      implements BeanPostProcessor, BeanFactoryAware, AopInfrastructureBean {

    private @Nullable ConfigurableListableBeanFactory beans;

    @Override
    public void setBeanFactory(BeanFactory beans) {
      this.beans = (ConfigurableListableBeanFactory) beans;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      return bean instanceof HttpHandler handler && isDeclaredAsInterface(name)
          ? (HttpHandler)
              (request, response) -> handler.handle(request, CancellingResponse.around(response))
          : bean;
    }

    /** A bean that is declared with its own class may be injected by that class. */
    private boolean isDeclaredAsInterface(String name) {
      Method factory =
          requireNonNull(beans).containsBeanDefinition(name)
                  && beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition
              ? definition.getResolvedFactoryMethod()
              : null;
      return factory != null && factory.getReturnType() == HttpHandler.class;
    }
  }

  /** Tries a failing write, because the version is unknown in a shaded jar and misses backports. */
  static final class EnabledAndNeeded implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return BooleanProperties.get(
              context.getEnvironment(), "monolock.web.cancel-on-write-error", true)
          && !springCancelsBody();
    }

    private static boolean springCancelsBody() {
      AtomicBoolean cancelled = new AtomicBoolean();
      Flux<String> body =
          Flux.just("first").concatWith(Flux.never()).doOnCancel(() -> cancelled.set(true));
      new ChannelSendOperator<String>(body, unwritten -> Mono.error(new IOException()))
          .subscribe(null, expected -> {});
      return cancelled.get();
    }
  }
}
