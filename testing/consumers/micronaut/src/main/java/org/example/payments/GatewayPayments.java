// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.client.HttpClient;
import io.micronaut.http.client.annotation.Client;
import io.micronaut.scheduling.annotation.Async;
import jakarta.inject.Singleton;
import java.util.concurrent.CompletableFuture;
import reactor.core.publisher.Mono;

/** Calls the gateway twice with Micronaut's client and executor, which a shutdown also closes. */
@Singleton
class GatewayPayments implements Orders.Payments {
  private final HttpClient gateway;

  GatewayPayments(@Client("${gateway.url}") HttpClient gateway) {
    this.gateway = gateway;
  }

  @Override
  public Mono<String> chargeOnce(long id) {
    return Mono.fromFuture(() -> call("/charge/" + id))
        .then(Mono.fromFuture(() -> call("/receipt/" + id)));
  }

  @Async
  CompletableFuture<String> call(String path) {
    return Mono.from(gateway.retrieve(path)).toFuture();
  }
}
