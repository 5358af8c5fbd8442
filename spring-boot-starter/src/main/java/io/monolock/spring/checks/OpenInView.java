// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.checks.refusal.Refusal;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * Refuses Spring Boot's default of one JPA persistence context for a whole request, in which a
 * locked method would get entities that were loaded before the lock.
 */
final class OpenInView {

  private static final String PROPERTY = "spring.jpa.open-in-view";

  /**
   * Registers the interceptor, unless the application has its own. Its package differs between the
   * versions of Spring Boot.
   */
  private static final String CONFIGURATION = ".JpaBaseConfiguration$JpaWebConfiguration";

  private OpenInView() {}

  static Optional<Refusal> check(
      LockedDeclaration method, ListableBeanFactory beans, Environment environment) {
    if (!method.isSynchronous()
        || Stream.of(beans.getBeanDefinitionNames()).noneMatch(name -> name.endsWith(CONFIGURATION))
        || Binder.get(environment).bind(PROPERTY, String.class).isBound()
        || EntryPoints.isJobOrListener(method.method(), method.beanClass())) {
      return Optional.empty();
    }
    // It names no method, so that all methods share one refusal.
    return Optional.of(
        new Refusal(
            PROPERTY
                + " is not set, so Spring Boot keeps one EntityManager open for each request. A"
                + " blocking @Locked method would then get stale entities that the request loaded"
                + " before the lock, and overwrite the updates of other holders.",
            "Set "
                + PROPERTY
                + "=false. If you set it to true instead, call EntityManager.refresh under the lock"
                + " on each entity that the request may have loaded before, and allow for a"
                + " request keeping its connection while it waits for a key."));
  }
}
