// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

/** What a store reports to its locker outside of a call; see {@link LockStore#events}. */
public sealed interface StoreEvent {

  /**
   * The store may have lost locks: it has switched to another primary server, or has lost a
   * connection, as it does when a server restarts. The locker then verifies its held locks without
   * waiting for their next refresh. One change may cause several events.
   *
   * @param primary the new or disconnected primary, such as {@code host:port}, without credentials
   */
  record PrimaryChanged(String primary) implements StoreEvent {}

  /**
   * The store was closed, or its client was shut down, although its keys outlive it. The locker
   * warns about those that it can no longer release. Emit this before the shutdown returns, because
   * the process may then end.
   */
  record ShutDown() implements StoreEvent {}
}
