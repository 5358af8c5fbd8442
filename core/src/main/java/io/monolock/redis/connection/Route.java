// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.OrderedFuture;
import io.monolock.store.StoreFailure;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the connections on which one call is tried, until it reaches the server that has its
 * keys.
 */
public interface Route {

  /** Returns the connection if it is ready now, otherwise null. */
  @Nullable PipelinedConnection usable();

  /**
   * Waits for the connection, and opens it if necessary. Calls that wait for the same connection
   * receive it in FIFO order.
   *
   * @param since when the call started to wait, on this or an earlier route
   * @param call receives the connection or the failure
   */
  void open(long since, OrderedFuture.Listener<PipelinedConnection> call);

  /** Adds what this route knows about the server to the final failure of a call. */
  default StoreFailure describe(StoreFailure failure) {
    return failure;
  }

  /** Returns the request that a call has waited for, if a {@link ConnectWarning} watches it. */
  default ConnectWarning.Pending connectRequest() {
    return ConnectWarning.Pending.NONE;
  }

  /** Sends the commands that must directly precede the call. */
  default void sendPrecedingCommands(PipelinedConnection connection) {}

  /**
   * Returns the route to try after the connection could not be opened, or null if there is none.
   */
  default @Nullable Route afterConnectFailure(Throwable failure) {
    return null;
  }

  /**
   * Returns the route to try after the call has failed.
   *
   * @param connection the connection on which the call was sent
   * @return the route to the server that the error names, or null if the failure is final
   */
  default @Nullable Route afterCallFailure(PipelinedConnection connection, Throwable failure) {
    return null;
  }
}
