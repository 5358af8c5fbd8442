// SPDX-License-Identifier: Apache-2.0
package org.example.billing;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;
import org.springframework.web.reactive.function.client.WebClient;
import reactor.core.publisher.Mono;

/** A payment takes two calls, so the gateway sees whether two payments overlap. */
@Component
class Gateway {

  private final WebClient client;

  Gateway(@Value("${gateway.url}") String url) {
    this.client = WebClient.create(url);
  }

  Mono<String> pay(long order) {
    return post("/charge/" + order).then(post("/receipt/" + order));
  }

  private Mono<String> post(String path) {
    return client.post().uri(path).retrieve().bodyToMono(String.class);
  }
}
