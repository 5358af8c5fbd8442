// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.smallrye.common.vertx.VertxContext;
import io.smallrye.mutiny.Uni;
import io.vertx.core.http.RequestOptions;
import io.vertx.mutiny.core.Vertx;
import io.vertx.mutiny.core.http.HttpClient;
import io.vertx.mutiny.core.http.HttpClientResponse;
import jakarta.enterprise.context.RequestScoped;
import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import org.eclipse.microprofile.config.inject.ConfigProperty;

/** Calls the gateway twice with Vert.x's client, which a shutdown also closes. */
@RequestScoped
class GatewayPayments implements Orders.Payments {
  @Inject Gateway gateway;
  @Inject Receipts receipts;

  /** Like a reactive database session, this needs the request's Vert.x context. */
  @Override
  public Uni<String> chargeOnce(long id) {
    if (!VertxContext.isOnDuplicatedContext()) {
      throw new IllegalStateException("Not on the request's context: " + Thread.currentThread());
    }
    return gateway.call("/charge/" + id).chain(() -> receipts.send(id));
  }

  @RequestScoped
  static class Receipts {
    @Inject Gateway gateway;

    Uni<String> send(long id) {
      return gateway.call("/receipt/" + id);
    }
  }

  @Singleton
  static class Gateway {
    private final HttpClient client;
    private final String url;

    Gateway(Vertx vertx, @ConfigProperty(name = "gateway.url") String url) {
      this.client = vertx.createHttpClient();
      this.url = url;
    }

    Uni<String> call(String path) {
      return client
          .request(new RequestOptions().setAbsoluteURI(url + path))
          .chain(request -> request.send().chain(HttpClientResponse::body))
          .map(Object::toString);
    }
  }
}
