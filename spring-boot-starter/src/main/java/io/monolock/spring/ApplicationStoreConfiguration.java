// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.spring.checks.refusal.Refusal;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import io.monolock.store.LockStore;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.SearchStrategy;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/**
 * Rejects store properties when the application defines its own {@link LockStore}. Ignoring them
 * would lock other keys than intended. A store in a parent context is checked there.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnBean(value = LockStore.class, search = SearchStrategy.CURRENT)
@Lazy(false) // no bean needs it, but the mistake must be reported at startup
class ApplicationStoreConfiguration {

  private static final Logger LOG = LoggerFactory.getLogger(ApplicationStoreConfiguration.class);

  ApplicationStoreConfiguration(Environment environment) {
    if (MonolockProperties.Store.of(environment) == MonolockProperties.Store.REDIS) {
      Binder binder = Binder.get(environment);
      StartupRefusedException.throwIfAny(
          Stream.of(
                  refuseUnlessDefault(binder, "monolock.key-prefix", ""),
                  refuseUnlessDefault(binder, "monolock.hash-tag-auxiliary-keys", false),
                  refuseUnlessDefault(binder, "monolock.park-attempts", true),
                  refuseUnlessDefault(binder, "monolock.allow-eviction", false))
              .flatMap(Optional::stream)
              .toList());
      // The application may read this name itself to build its store.
      if (binder.bind("monolock.replicas.count", String.class).isBound()) {
        LOG.warn(
            "monolock.replicas.count has no effect on the application's own LockStore bean. Call replicas(count, timeout) on that store's builder.");
      }
    }
  }

  private static Optional<Refusal> refuseUnlessDefault(
      Binder binder, String property, Object defaultValue) {
    if (binder
        .bind(property, defaultValue.getClass())
        .map(defaultValue::equals)
        .orElseGet(() -> true)) {
      return Optional.empty();
    }
    return Optional.of(
        new Refusal(
            property + " has no effect on the application's own LockStore bean.",
            "If that bean replaces Redis in a test, keep the property and set monolock.store=memory"
                + " in the test. Otherwise set the value on that store's builder, and remove the"
                + " property."));
  }
}
