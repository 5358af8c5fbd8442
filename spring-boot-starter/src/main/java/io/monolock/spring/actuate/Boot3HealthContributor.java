// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.store.LockStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.SimpleAutowireCandidateResolver;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;

/**
 * Adapts {@link StoreHealthCheck} to Spring Boot 3.5. It uses reflection because the 3.5 health API
 * is in an artifact whose 4.x version the starter is compiled against.
 */
final class Boot3HealthContributor implements FactoryBean<Object> {

  private static final String PACKAGE = "org.springframework.boot.actuate.health.";
  static final String INDICATOR = PACKAGE + "ReactiveHealthIndicator";
  private static final String CONTRIBUTOR = PACKAGE + "ReactiveHealthContributor";
  private static final String COMPOSITE = PACKAGE + "CompositeReactiveHealthContributor";
  private static final String BUILDER = PACKAGE + "Health$Builder";

  private static final Logger LOG = LoggerFactory.getLogger(Boot3HealthContributor.class);

  private final ConfigurableListableBeanFactory beans;
  private final Environment environment;

  Boot3HealthContributor(ConfigurableListableBeanFactory beans, Environment environment) {
    this.beans = beans;
    this.environment = environment;
  }

  @Override
  public Class<?> getObjectType() {
    return load(CONTRIBUTOR);
  }

  @Override
  public Object getObject() throws ReflectiveOperationException {
    Duration timeout = StoreHealthCheck.commandTimeout(environment);
    Map<String, Object> indicators = new LinkedHashMap<>();
    SimpleAutowireCandidateResolver.resolveAutowireCandidates(beans, LockStore.class)
        .forEach(
            (name, store) ->
                indicators.put(name, indicator(new StoreHealthCheck(store, timeout, beans))));
    return indicators.size() == 1
        ? indicators.values().iterator().next()
        : load(COMPOSITE).getMethod("fromMap", Map.class).invoke(null, indicators);
  }

  @SuppressWarnings("ReferenceEquality") // a proxy equals only itself
  private static Object indicator(StoreHealthCheck check) {
    Class<?> type = load(INDICATOR);
    return Proxy.newProxyInstance(
        type.getClassLoader(),
        new Class<?>[] {type},
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "health" -> health(check);
              case "equals" -> proxy == arguments[0];
              case "hashCode" -> System.identityHashCode(proxy);
              case "toString" -> "Monolock health indicator";
              default -> InvocationHandler.invokeDefault(proxy, method, arguments);
            });
  }

  private static Mono<Object> health(StoreHealthCheck check) {
    return check
        .details()
        .flatMap(details -> health("UP", details))
        .switchIfEmpty(health("UNKNOWN", Map.of()))
        .doOnError(error -> LOG.warn(StoreHealthCheck.FAILURE_MESSAGE, error))
        .onErrorResume(error -> health("DOWN", Map.of("error", error.toString())));
  }

  private static Mono<Object> health(String status, Map<String, Object> details) {
    return Mono.fromCallable(
        () -> {
          Class<?> type = load(BUILDER);
          Object builder = type.getConstructor().newInstance();
          type.getMethod("status", String.class).invoke(builder, status);
          type.getMethod("withDetails", Map.class).invoke(builder, details);
          return type.getMethod("build").invoke(builder);
        });
  }

  private static Class<?> load(String name) {
    return ClassUtils.resolveClassName(name, Boot3HealthContributor.class.getClassLoader());
  }

  static final class Hints implements RuntimeHintsRegistrar {
    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
      hints.proxies().registerJdkProxy(TypeReference.of(INDICATOR));
      for (String type : List.of(CONTRIBUTOR, INDICATOR, COMPOSITE, BUILDER)) {
        hints
            .reflection()
            .registerType(
                TypeReference.of(type),
                MemberCategory.INVOKE_PUBLIC_CONSTRUCTORS,
                MemberCategory.INVOKE_PUBLIC_METHODS);
      }
    }
  }
}
