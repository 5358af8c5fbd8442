// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockNotAcquiredException;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.store.LockStore;
import java.util.Collections;
import java.util.Set;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;
import reactor.util.context.ContextView;

/** A running body, as the acquisitions in it find it in their context. */
public interface EnclosingScope extends EnclosingLocks {

  /** Returns the keys that the scopes around this body hold, selected by store and token. */
  Set<String> heldKeys(BiPredicate<LockStore, String> selected);

  /**
   * Returns whether a scope around a call holds one of the keys in an equal store, under another
   * token.
   */
  static boolean holdsAny(
      ContextView call, LockStore store, @Nullable String token, Set<String> keys) {
    return !Collections.disjoint(
        keys, keysAround(call, (each, owner) -> each.equals(store) && !owner.equals(token)));
  }

  /** Returns the keys that the scopes around a call hold, selected by store and token. */
  static Set<String> keysAround(ContextView call, BiPredicate<LockStore, String> selected) {
    return EnclosingLocks.of(call) instanceof EnclosingScope scope
        ? scope.heldKeys(selected)
        : Set.of();
  }

  /** Adds the keys that a waiter holds itself to its timeout, as they may be the cause. */
  static LockNotAcquiredException explain(LockNotAcquiredException timeout, ContextView waiter) {
    Set<String> held = keysAround(waiter, (store, token) -> true); // Stores may share a server.
    if (held.isEmpty()) {
      return timeout;
    }
    return timeout.withHint(
        "An enclosing call holds "
            + Text.shown(held)
            + (Collections.disjoint(held, timeout.keys())
                ? ". If the holder is waiting for one of these keys, lock all keys in one call or"
                    + " always in the same order."
                : ", so this call may be waiting for its own caller. Use a ReentrantLocker, or"
                    + " make this call after the enclosing one."));
  }
}
