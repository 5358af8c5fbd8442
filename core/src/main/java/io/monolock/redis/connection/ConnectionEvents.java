// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

/** Observes a {@link PipelinedConnection}. Methods are called on any thread and must not block. */
public interface ConnectionEvents {

  /** The connection was reset or has timed out; it was last known to work at that time. */
  default void onDead(long silentSince) {}

  /** The connection has ended for any reason other than the store's or the application's choice. */
  default void onLost() {}

  /** The server no longer accepts the connection's login. */
  default void onLoggedOut() {}

  /** The server denied a key or command that the ACL user is expected to have. */
  default void onDenied() {}

  /** The server replied that it is a replica. */
  default void onReadOnly() {}

  /** The connection was closed directly, as it is when its client or event loop shuts down. */
  default void onClosedExternally() {}
}
