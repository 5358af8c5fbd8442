// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.internal.adapter.LockedRequest;
import java.util.List;
import org.springframework.core.PriorityOrdered;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.server.reactive.ServerHttpResponse;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebFilter;
import org.springframework.web.server.WebFilterChain;
import reactor.core.publisher.Mono;

/**
 * Applies {@link io.monolock.reactor.LockOperators#finishOnDisconnect} to every request, and also
 * recognizes a stream that has no lock. It comes first, so that it takes no other filter's timeout
 * for a disconnect.
 */
final class DisconnectFilter implements WebFilter, PriorityOrdered {

  private static final List<String> STREAMS =
      List.of(MediaType.TEXT_EVENT_STREAM_VALUE, MediaType.APPLICATION_NDJSON_VALUE);

  @Override
  public Mono<Void> filter(ServerWebExchange exchange, WebFilterChain chain) {
    ServerHttpResponse response = exchange.getResponse();
    OutlastingExchange outlasting = new OutlastingExchange(exchange);
    // The write of a finished request's response is bound to fail, and is not worth a warning.
    Mono<Void> handler =
        chain
            .filter(outlasting)
            .onErrorComplete(error -> outlasting.hasClientLeft() && response.isCommitted());
    return LockedRequest.run(handler, () -> isStreamed(response))
        .doOnCancel(outlasting::onDisconnect);
  }

  /** Spring sets the content type before it subscribes to a body that may stay silent. */
  private static boolean isStreamed(ServerHttpResponse response) {
    String type = response.getHeaders().getFirst(HttpHeaders.CONTENT_TYPE);
    return response.isCommitted() || (type != null && STREAMS.stream().anyMatch(type::startsWith));
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }
}
