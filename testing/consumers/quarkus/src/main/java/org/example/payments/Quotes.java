// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.smallrye.mutiny.Uni;
import jakarta.inject.Inject;
import jakarta.ws.rs.POST;
import jakarta.ws.rs.Path;

/** Routes without finishOnCancel. */
@Path("/quotes")
public class Quotes {
  @Inject Locks locks;
  @Inject Orders.Payments payments;

  @POST
  @Path("/{id}")
  public Uni<String> quote(long id) {
    return locks.withLock("order:" + id, locks.locker.defaults(), () -> payments.chargeOnce(id));
  }

  @POST
  @Path("/on-own-thread")
  public Uni<String> quoteOnOwnThread() {
    Uni<String> quote = Uni.createFrom().item("12.50");
    return Uni.createFrom()
        .<String>deferred(() -> locks.withLock("quote", locks.locker.defaults(), () -> quote))
        .runSubscriptionOn(task -> new Thread(task).start());
  }
}
