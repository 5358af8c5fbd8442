// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.HttpResponse;
import io.micronaut.http.annotation.ResponseFilter;
import io.micronaut.http.annotation.ServerFilter;
import java.time.Duration;
import reactor.core.publisher.Mono;

/** Delays each response, as work after the release of a lock does. */
@ServerFilter(ServerFilter.MATCH_ALL_PATTERN)
class SlowResponses {
  private static final Duration DELAY = Duration.ofMillis(Long.getLong("response.delay", 0));

  @ResponseFilter
  Mono<HttpResponse<?>> delay(HttpResponse<?> response) {
    Mono<HttpResponse<?>> ready = Mono.just(response);
    return DELAY.isZero() ? ready : ready.delayElement(DELAY);
  }
}
