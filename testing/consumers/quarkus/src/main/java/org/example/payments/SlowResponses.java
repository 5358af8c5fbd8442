// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.smallrye.mutiny.Uni;
import java.time.Duration;
import org.jboss.resteasy.reactive.server.ServerResponseFilter;

/** Delays each response, as work after the release of a lock does. */
public class SlowResponses {
  @ServerResponseFilter
  public Uni<Void> delay() {
    Duration delay = Duration.ofMillis(Long.getLong("response.delay", 0));
    Uni<Void> ready = Uni.createFrom().voidItem();
    return delay.isZero() ? ready : ready.onItem().delayIt().by(delay);
  }
}
