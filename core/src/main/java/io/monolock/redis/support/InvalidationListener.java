// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.util.function.Predicate;

/** Receives the changes of tracked keys, which are given by their Redis names. */
public interface InvalidationListener {

  /** Reports that a key has changed. It is not reported again until it has been read again. */
  void onInvalidated(String key);

  /** Reports that any key may have changed: after a flush, or a gap in tracking. */
  void onAllInvalidated();

  /** Reports that a server does not track keys. */
  void onTrackingUnavailable(String reason);

  /** Returns whether a waiter needs tracking on a server, given by a test for the server's keys. */
  boolean hasWaiter(Predicate<String> isOnServer);
}
