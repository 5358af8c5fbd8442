// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Post;
import io.monolock.ReactiveLocker;
import reactor.core.publisher.Mono;

/** A route without finishOnCancel. */
@Controller("/quotes")
record Quotes(ReactiveLocker locker, Orders.Payments payments) {
  @Post("/{id}")
  Mono<String> quote(long id) {
    return locker.withLock("order:" + id, payments.chargeOnce(id));
  }
}
