// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static java.util.Objects.requireNonNull;

import io.monolock.spring.properties.EndpointProperties;
import io.monolock.spring.properties.MetricsProperties;
import io.monolock.spring.properties.PropertyNames;
import io.monolock.spring.properties.StoreProperties;
import io.monolock.spring.properties.WebProperties;
import io.monolock.spring.redis.RedisStoreConfiguration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindableRuntimeHintsRegistrar;

/**
 * The records that declare the {@code monolock.*} properties. A native image needs hints for all of
 * them, including those that are not beans in the application.
 */
final class DeclaredProperties implements RuntimeHintsRegistrar {

  static PropertyNames names() {
    return new PropertyNames(records());
  }

  private static List<Class<?>> records() {
    List<Class<?>> records =
        new ArrayList<>(
            List.of(
                MonolockProperties.class,
                StoreProperties.class,
                MetricsProperties.class,
                WebProperties.class,
                EndpointProperties.class));
    var ofRedis = RedisStoreConfiguration.class.getAnnotation(EnableConfigurationProperties.class);
    records.addAll(List.of(requireNonNull(ofRedis).value()));
    return records;
  }

  @Override
  public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
    hints.reflection().registerType(RedisStoreConfiguration.class);
    BindableRuntimeHintsRegistrar.forTypes(records()).registerHints(hints);
  }
}
