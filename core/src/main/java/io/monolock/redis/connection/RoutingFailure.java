// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.store.StoreFailure;

/** Ends a call whose {@link Route} has no server for it, although connecting works. */
public final class RoutingFailure extends Exception {

  private static final long serialVersionUID = 1L;

  private final StoreFailure failure;

  public RoutingFailure(StoreFailure failure) {
    super(failure.getMessage(), null, false, false);
    this.failure = failure;
  }

  StoreFailure failure() {
    return failure;
  }
}
