// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import reactor.core.publisher.Mono;
import reactor.netty.DisposableServer;
import reactor.netty.http.client.HttpClient;
import reactor.netty.http.server.HttpServer;
import reactor.netty.http.server.HttpServerRoutes;

public class Main {
  private static final HttpClient GATEWAY =
      HttpClient.create().baseUrl(System.getProperty("gateway.url"));
  private static final Duration RESPONSE_DELAY = Duration.ofMillis(Long.getLong("response.delay"));

  public static void main(String[] args) {
    Locks locks = new Locks(System.getProperty("locks.url"));
    HttpServerRoutes routes = HttpServerRoutes.newRoutes();
    new Orders(locks.locker, Main::charge).addTo(routes);
    addQuotes(routes, locks.locker);
    String host = System.getProperty("server.host");
    DisposableServer server =
        locks.bind(
            HttpServer.create()
                .host(host)
                .port(Integer.getInteger("server.port"))
                .doOnConnection(each -> each.addHandlerLast(new SlowResponses(RESPONSE_DELAY)))
                .handle(routes));
    System.out.println("Listening on http://" + host + ":" + server.port());
    server.onDispose().block();
  }

  /** These routes show what happens to a waiting request. */
  private static void addQuotes(HttpServerRoutes routes, ReactiveLocker locker) {
    LockOptions patient = locker.defaults().waitAtMost(Duration.ofHours(1));
    Mono<String> quote = locker.withLock("order:42", patient, Mono.just("12.50"));
    Mono<String> calls = Mono.fromSupplier(() -> String.valueOf(locker.activity().size()));
    routes
        .post("/quotes/42", (request, response) -> Orders.send(response, quote))
        .get("/quotes/calls", (request, response) -> response.sendString(calls));
  }

  private static Mono<String> charge(long id) {
    return callGateway("/charge/" + id).then(callGateway("/receipt/" + id));
  }

  private static Mono<String> callGateway(String path) {
    return GATEWAY.get().uri(path).responseContent().aggregate().asString();
  }
}
