// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;

@RestController
class OrderController {

  private final Orders orders;

  OrderController(Orders orders) {
    this.orders = orders;
  }

  @PostMapping("/orders/{id}/payment")
  Mono<String> pay(@PathVariable("id") long id) {
    return orders.pay(id);
  }
}
