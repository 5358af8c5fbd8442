// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.client.HttpClient;
import io.micronaut.http.client.annotation.Client;
import jakarta.inject.Singleton;
import reactor.core.publisher.Mono;

/** Calls the gateway twice with Micronaut's client, which a shutdown also closes. */
@Singleton
class Payments {
  private final HttpClient gateway;

  Payments(@Client("${gateway.url}") HttpClient gateway) {
    this.gateway = gateway;
  }

  Mono<String> chargeOnce(long id) {
    return call("/charge/" + id).then(call("/receipt/" + id));
  }

  private Mono<String> call(String path) {
    return Mono.defer(() -> Mono.from(gateway.retrieve(path)));
  }
}
