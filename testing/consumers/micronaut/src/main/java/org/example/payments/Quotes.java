// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Get;
import io.micronaut.http.annotation.Post;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import reactor.core.publisher.Mono;

/** Routes that show what happens to a waiting request. */
@Controller("/quotes")
record Quotes(ReactiveLocker locker) {
  @Post("/{id}")
  Mono<String> quote(long id) {
    LockOptions patient = locker.defaults().waitAtMost(Duration.ofHours(1));
    return locker.withLock("order:" + id, patient, Mono.just("12.50"));
  }

  @Get("/calls")
  String calls() {
    return String.valueOf(locker.activity().size());
  }
}
