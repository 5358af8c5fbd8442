// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.smallrye.mutiny.Uni;
import jakarta.inject.Inject;
import jakarta.ws.rs.POST;
import jakarta.ws.rs.Path;

/** A route without finishOnCancel. */
@Path("/quotes")
public class Quotes {
  @Inject Locks locks;
  @Inject Payments payments;

  @POST
  @Path("/{id}")
  public Uni<String> quote(long id) {
    return locks.withLock("order:" + id, locks.locker.defaults(), () -> payments.chargeOnce(id));
  }
}
