// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.convert.ConverterNotFoundException;

/**
 * Ignores {@code -Dmonolock.redis=6.2}, with which monolock-test chooses a Redis version. If no
 * property below that name is set, Spring Boot fails to convert it to {@link LockRedisProperties}.
 */
final class RedisVersionProperty
    implements ConfigurationPropertiesBindHandlerAdvisor, AopInfrastructureBean {

  static boolean isCauseOf(Exception error, ConfigurationPropertyName name, BindContext context) {
    return error instanceof ConverterNotFoundException
        && name.toString().equals("monolock.redis")
        && context.getBinder().bind(name, Bindable.of(String.class)).get().matches("[\\d.]*");
  }

  @Override
  public BindHandler apply(BindHandler handler) {
    return new AbstractBindHandler(handler) {
      @Override
      public @Nullable Object onFailure(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
          throws Exception {
        return isCauseOf(error, name, context)
            ? new Binder().bindOrCreate(name.toString(), target)
            : super.onFailure(name, target, context, error);
      }

      // The superclass does not pass this on to the application's handlers.
      @Override
      public Object onCreate(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
        return handler.onCreate(name, target, context, result);
      }
    };
  }
}
