// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.LockOperators;
import java.time.Duration;
import java.util.function.LongFunction;
import reactor.core.publisher.Mono;
import reactor.netty.http.server.HttpServerResponse;
import reactor.netty.http.server.HttpServerRoutes;

record Orders(ReactiveLocker locker, LongFunction<Mono<String>> chargeOnce) {
  void addTo(HttpServerRoutes routes) {
    routes.post(
        "/orders/{id}/payment",
        (request, response) -> send(response, pay(Long.parseLong(request.param("id")))));
  }

  Mono<String> pay(long id) {
    LockOptions options = locker.defaults().waitAtMost(Duration.ofSeconds(2));
    return locker.withLock(
        "order:" + id, options, lock -> chargeOnce.apply(id).timeout(Duration.ofSeconds(30)));
  }

  static Mono<Void> send(HttpServerResponse response, Mono<String> work) {
    return response
        .sendString(work.transform(LockOperators.finishOnDisconnect()))
        .then()
        .onErrorResume(LockException.class, e -> response.status(e.httpStatus()).send());
  }
}
