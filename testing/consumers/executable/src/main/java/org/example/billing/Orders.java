// SPDX-License-Identifier: Apache-2.0
package org.example.billing;

import io.monolock.spring.Locked;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;

@RestController
class Orders {

  private final Gateway gateway;

  Orders(Gateway gateway) {
    this.gateway = gateway;
  }

  @PostMapping("/orders/{id}/payment")
  @Locked(keys = "'order:' + #id")
  Mono<String> pay(@PathVariable long id) {
    return gateway.pay(id);
  }

  @PostMapping("/orders/{id}/quote")
  @Locked(keys = "'order:' + #id", waitAtMost = "200ms")
  Mono<String> quote(@PathVariable long id) {
    return Mono.just("quote " + id);
  }
}
