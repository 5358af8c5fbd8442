// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockOptions;
import io.smallrye.mutiny.Uni;
import jakarta.inject.Inject;
import jakarta.ws.rs.POST;
import jakarta.ws.rs.Path;
import java.time.Duration;

@Path("/orders")
public class Orders {
  @Inject Locks locks;
  @Inject Payments payments;

  @POST
  @Path("/{id}/payment")
  public Uni<String> pay(long id) {
    LockOptions options = locks.locker.defaults().waitAtMost(Duration.ofSeconds(2));
    return locks.withLock(
        "order:" + id,
        options,
        () -> payments.chargeOnce(id).ifNoItem().after(Duration.ofSeconds(30)).fail());
  }

  interface Payments {
    Uni<String> chargeOnce(long id);
  }
}
