// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Marks a release that keeps the keys of a token which application code knows. Once it has
 * succeeded, another process may extend the keys, so a store must not repeat it in the background.
 * The mark travels in the subscriber's context, and therefore passes through store decorators.
 */
public final class HandOver {

  private static final Context MARK = Context.of(HandOver.class, true);

  private HandOver() {}

  public static ContextView mark() {
    return MARK;
  }

  public static boolean isMarked(ContextView context) {
    return context.hasKey(HandOver.class);
  }
}
