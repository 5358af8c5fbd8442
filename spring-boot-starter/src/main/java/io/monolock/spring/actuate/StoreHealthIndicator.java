// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import org.springframework.boot.health.contributor.AbstractReactiveHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import reactor.core.publisher.Mono;

/** Adapts a {@link StoreHealthCheck} to Spring Boot 4. */
final class StoreHealthIndicator extends AbstractReactiveHealthIndicator {

  private final StoreHealthCheck check;

  StoreHealthIndicator(StoreHealthCheck check) {
    super(StoreHealthCheck.FAILURE_MESSAGE);
    this.check = check;
  }

  @Override
  protected Mono<Health> doHealthCheck(Health.Builder builder) {
    return check
        .details()
        .map(details -> builder.up().withDetails(details).build())
        .defaultIfEmpty(Health.unknown().build());
  }
}
