// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockOptions;
import io.smallrye.mutiny.Uni;
import jakarta.inject.Inject;
import jakarta.ws.rs.GET;
import jakarta.ws.rs.POST;
import jakarta.ws.rs.Path;
import java.time.Duration;

/** Routes that show what happens to a waiting request, and to one without a Vert.x context. */
@Path("/quotes")
public class Quotes {
  @Inject Locks locks;

  @POST
  @Path("/{id}")
  public Uni<String> quote(long id) {
    LockOptions patient = locks.locker.defaults().waitAtMost(Duration.ofHours(1));
    return locks.withLock("order:" + id, patient, () -> Uni.createFrom().item("12.50"));
  }

  @GET
  @Path("/calls")
  public String calls() {
    return String.valueOf(locks.locker.activity().size());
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
