// SPDX-License-Identifier: Apache-2.0
package org.example.billing;

import io.monolock.spring.Locked;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

@Component
class Subscriptions {

  private static final long ORDER = 0;

  private final Gateway gateway;

  Subscriptions(Gateway gateway) {
    this.gateway = gateway;
  }

  @Scheduled(fixedDelay = 200)
  @Locked(key = "subscriptions", onBusy = Locked.OnBusy.SKIP)
  void renew() {
    gateway.pay(ORDER).block();
  }
}
