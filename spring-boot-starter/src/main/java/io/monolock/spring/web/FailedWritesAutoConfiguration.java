// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static java.util.Objects.requireNonNull;

import io.monolock.spring.properties.ConditionalOnEnabled;
import java.lang.reflect.Method;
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
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.http.server.reactive.ChannelSendOperator;
import org.springframework.http.server.reactive.HttpHandler;

/**
 * Decides when a WebFlux response body is cancelled after a failed write, as when the client has
 * left. The server would cut off a running scope. Spring Framework before 7.0.11 never cancels a
 * body whose first write fails, so a lock around it would be refreshed until its maximum hold time.
 */
@AutoConfiguration
@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
@ConditionalOnClass(ChannelSendOperator.class)
class FailedWritesAutoConfiguration {

  @Bean
  @ConditionalOnEnabled("monolock.web.cancel-on-write-error")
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
}
