// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.HttpResponse;
import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Error;
import io.micronaut.http.annotation.Post;
import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import reactor.core.publisher.Mono;

@Controller("/orders")
record Orders(ReactiveLocker locker, Payments payments) {
  @Post("/{id}/payment")
  Mono<String> pay(long id) {
    LockOptions options = locker.defaults().waitAtMost(Duration.ofSeconds(2));
    return locker.withLock(
        "order:" + id, options, lock -> payments.chargeOnce(id).timeout(Duration.ofSeconds(30)));
  }

  @Error(global = true)
  HttpResponse<?> onLockError(LockException error) {
    return HttpResponse.status(error.httpStatus(), "Lock error");
  }

  interface Payments {
    Mono<String> chargeOnce(long id);
  }
}
