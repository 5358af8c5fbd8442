// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.Route;
import io.monolock.redis.connection.RoutingFailure;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.OrderedFuture;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Fails a call that the only primary has redirected, once that node's role is known. A cluster of
 * one shard can serve as a single server, but its demoted primary replies {@code MOVED} instead of
 * {@code READONLY}. Only the role tells such a failover from a key of another shard.
 */
record RoleCheck(PipelinedConnection used, Throwable redirection) implements Route {

  @Override
  public @Nullable PipelinedConnection usable() {
    return null;
  }

  @Override
  public void open(long since, OrderedFuture.Listener<PipelinedConnection> call) {
    CompletableFuture<?> unused =
        ServerRole.saysReplica(used)
            .whenComplete(
                (isReplica, e) -> {
                  if (Boolean.TRUE.equals(isReplica)) {
                    used.retireAsReplica();
                  }
                  call.onResult(null, new RoutingFailure(failure()));
                });
  }

  /** Another call may have closed the connection after the same check. */
  private StoreFailure failure() {
    StoreFailure misuse = ErrorMapping.ofCall(redirection);
    return used.isOpen()
        ? misuse
        : new StoreFailure(
            Reason.SERVER_STATE,
            true,
            "Redis redirected the call (MOVED); a failover may be in progress",
            misuse.getCause());
  }
}
