// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpMethod;
import org.springframework.http.codec.multipart.Part;
import org.springframework.http.server.reactive.ServerHttpRequest;
import org.springframework.http.server.reactive.ServerHttpRequestDecorator;
import org.springframework.util.MultiValueMap;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.ServerWebExchangeDecorator;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * An exchange whose handler may continue after the client has left. The server then ends an unread
 * body as if it were complete, and a servlet container may recycle the headers. This view fails
 * such a body, and keeps the headers. Thread-safe.
 */
final class OutlastingExchange extends ServerWebExchangeDecorator {

  private final ServerHttpRequest request;
  private final Mono<MultiValueMap<String, String>> form;
  private final Mono<MultiValueMap<String, Part>> parts;
  private final boolean mayHaveBody;

  private volatile boolean hasClientLeft;
  private volatile @Nullable HttpHeaders savedHeaders;

  OutlastingExchange(ServerWebExchange exchange) {
    super(exchange);
    ServerHttpRequest original = exchange.getRequest();
    this.mayHaveBody =
        !HttpMethod.GET.equals(original.getMethod())
            && !"0".equals(original.getHeaders().getFirst(HttpHeaders.CONTENT_LENGTH));
    this.request = new Request(original);
    this.form = whole(exchange.getFormData());
    this.parts = whole(exchange.getMultipartData());
  }

  /** Must be called before the server has ended the request. */
  void onDisconnect() {
    hasClientLeft = true;
    HttpHeaders copy = new HttpHeaders();
    request.getHeaders().forEach(copy::addAll);
    savedHeaders = copy;
  }

  boolean hasClientLeft() {
    return hasClientLeft;
  }

  /** Content that was read in time stays available. */
  private <T> Mono<T> whole(Mono<T> content) {
    return content.delayUntil(value -> endOfBody()).cache();
  }

  private <T> Mono<T> endOfBody() {
    return Mono.defer(
        () ->
            hasClientLeft && mayHaveBody
                ? Mono.error(
                    new IOException(
                        "The client disconnected before the request body was read. Read the body"
                            + " before taking a lock."))
                : Mono.empty());
  }

  @Override
  public ServerHttpRequest getRequest() {
    return request;
  }

  @Override
  public Mono<MultiValueMap<String, String>> getFormData() {
    return form;
  }

  @Override
  public Mono<MultiValueMap<String, Part>> getMultipartData() {
    return parts;
  }

  private final class Request extends ServerHttpRequestDecorator {

    Request(ServerHttpRequest original) {
      super(original);
    }

    @Override
    public HttpHeaders getHeaders() {
      HttpHeaders saved = savedHeaders;
      return saved == null ? super.getHeaders() : saved;
    }

    @Override
    public Flux<DataBuffer> getBody() {
      return super.getBody().concatWith(endOfBody());
    }
  }
}
