// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.HttpResponse;
import io.micronaut.http.annotation.RequestFilter;
import io.micronaut.http.annotation.ServerFilter;
import io.micronaut.http.filter.FilterContinuation;
import io.monolock.reactor.LockOperators;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Mono;

@ServerFilter(ServerFilter.MATCH_ALL_PATTERN)
class Disconnects {
  @RequestFilter
  Publisher<HttpResponse<?>> finish(FilterContinuation<Publisher<HttpResponse<?>>> handler) {
    return Mono.from(handler.proceed()).transform(LockOperators.finishOnDisconnect());
  }
}
