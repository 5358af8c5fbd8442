// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.server.reactive.ServerHttpRequestDecorator;
import org.springframework.mock.http.server.reactive.MockServerHttpRequest;
import org.springframework.mock.web.server.MockServerWebExchange;

class OutlastingExchangeTest {

  private static OutlastingExchange afterDisconnect(MockServerHttpRequest.BaseBuilder<?> request) {
    OutlastingExchange exchange = new OutlastingExchange(MockServerWebExchange.from(request));
    exchange.onDisconnect();
    return exchange;
  }

  @Test
  void announcedBodyFailsWithAnyMethod() {
    var exchange = afterDisconnect(MockServerHttpRequest.get("/").header("Content-Length", "3"));

    assertThatThrownBy(exchange.getRequest().getBody()::blockLast)
        .hasCauseInstanceOf(IOException.class);
  }

  @Test
  void requestWithoutBodyCanBeRead() {
    var exchange = afterDisconnect(MockServerHttpRequest.delete("/"));

    assertThat(exchange.getRequest().getBody().count().block()).isZero();
  }

  @Test
  void contentOfAnotherTypeIsEmpty() {
    var exchange =
        afterDisconnect(MockServerHttpRequest.post("/").contentType(MediaType.APPLICATION_JSON));

    assertThat(exchange.getFormData().block()).isEmpty();
    assertThat(exchange.getMultipartData().block()).isEmpty();
  }

  @Test
  void headersOutlastRecycledRequest() {
    HttpHeaders live = new HttpHeaders();
    live.add("Idempotency-Key", "order-42");
    var original = MockServerWebExchange.from(MockServerHttpRequest.get("/"));
    var recyclable =
        new ServerHttpRequestDecorator(original.getRequest()) {
          @Override
          public HttpHeaders getHeaders() {
            return live;
          }
        };
    HttpHeaders seenByHandler =
        new OutlastingExchange(original.mutate().request(recyclable).build())
            .getRequest()
            .getHeaders();

    live.clear();

    assertThat(seenByHandler.getFirst("idempotency-key")).isEqualTo("order-42");
  }
}
