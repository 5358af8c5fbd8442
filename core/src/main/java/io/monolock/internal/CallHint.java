// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * What the engine tells the quorum about one store call. A hint travels in the subscriber's
 * context, and therefore passes through store decorators.
 */
public enum CallHint {

  /**
   * A release keeps the keys of a token that application code knows. Once it has succeeded, another
   * process may extend the keys, so a store must not repeat it in the background.
   */
  HANDOVER,

  /** An acquisition is for a waiter, which attempts again after a refusal. */
  WAITER;

  public Context addTo(Context context) {
    return context.put(this, true);
  }

  public boolean isIn(ContextView context) {
    return context.hasKey(this);
  }
}
