// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs;

import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import java.time.Duration;
import java.util.function.LongFunction;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;

/** The Java forms of the README, as endpoints. */
@RestController
class JavaPayments {

  private final ReactiveLocker locker;
  private final LongFunction<Mono<String>> chargeIfUnpaid;

  JavaPayments(ReactiveLocker locker, LongFunction<Mono<String>> chargeIfUnpaid) {
    this.locker = locker;
    this.chargeIfUnpaid = chargeIfUnpaid;
  }

  @GetMapping("/direct/{id}")
  public Mono<String> payDirectly(@PathVariable long id) {
    return locker.withLock("order:" + id, Duration.ofSeconds(30), chargeIfUnpaid.apply(id));
  }

  @GetMapping("/annotated/{id}")
  @Locked(keys = "'order:' + #id")
  public Mono<String> pay(@PathVariable long id) {
    return chargeIfUnpaid.apply(id);
  }
}
