// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import java.io.IOException;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.codec.multipart.Part;
import org.springframework.http.server.reactive.ServerHttpRequest;
import org.springframework.http.server.reactive.ServerHttpRequestDecorator;
import org.springframework.util.MultiValueMap;
import org.springframework.util.StringUtils;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.ServerWebExchangeDecorator;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * An exchange whose handler may continue after the client has left. The server then ends an unread
 * body as if it were complete, and a servlet container may recycle the headers. This view fails
 * such a body, and keeps the headers and cookies. Thread-safe.
 */
final class OutlastingExchange extends ServerWebExchangeDecorator {

  private final ServerHttpRequest request;
  private final Mono<MultiValueMap<String, String>> form;
  private final Mono<MultiValueMap<String, Part>> parts;
  private final HttpHeaders headers;

  private volatile boolean hasClientLeft;

  OutlastingExchange(ServerWebExchange exchange) {
    super(exchange);
    HttpHeaders copy = new HttpHeaders();
    exchange.getRequest().getHeaders().forEach(copy::addAll);
    this.headers = HttpHeaders.readOnlyHttpHeaders(copy);
    this.request = new OutlastingRequest(exchange.getRequest());
    this.form = whole(MediaType.APPLICATION_FORM_URLENCODED_VALUE, exchange.getFormData());
    this.parts = whole("multipart/", exchange.getMultipartData());
  }

  /** Must be called before the server has ended the request. */
  void onDisconnect() {
    hasClientLeft = true;
    var unused = request.getCookies(); // The request parses them once, and keeps them.
  }

  boolean hasClientLeft() {
    return hasClientLeft;
  }

  /** Content that was read in time stays available. Content of another type reads no body. */
  private <T> Mono<T> whole(String type, Mono<T> content) {
    return StringUtils.startsWithIgnoreCase(headers.getFirst(HttpHeaders.CONTENT_TYPE), type)
        ? content.delayUntil(value -> endOfBody()).cache()
        : content;
  }

  /** In HTTP/2, only its type may announce a body. */
  private boolean hasBody() {
    String length = headers.getFirst(HttpHeaders.CONTENT_LENGTH);
    return length == null
        ? headers.getFirst(HttpHeaders.TRANSFER_ENCODING) != null
            || headers.getFirst(HttpHeaders.CONTENT_TYPE) != null
        : !length.equals("0");
  }

  private <T> Mono<T> endOfBody() {
    return Mono.defer(
        () ->
            hasClientLeft && hasBody()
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

  private final class OutlastingRequest extends ServerHttpRequestDecorator {

    OutlastingRequest(ServerHttpRequest original) {
      super(original);
    }

    @Override
    public HttpHeaders getHeaders() {
      return headers;
    }

    @Override
    public Flux<DataBuffer> getBody() {
      return super.getBody().concatWith(endOfBody());
    }
  }
}
