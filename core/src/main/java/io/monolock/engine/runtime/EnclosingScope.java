// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockMode;
import io.monolock.LockNotAcquiredException;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.store.LockStore;
import java.util.Collections;
import java.util.Set;
import java.util.function.Predicate;
import reactor.util.context.ContextView;

/** A running body, as the acquisitions in it find it in their context. */
public interface EnclosingScope extends EnclosingLocks {

  /** Where and how a scope holds its keys. */
  record Owner(LockStore store, String token, LockMode mode) {
    @Override
    public String toString() {
      return "Owner[mode=" + mode + "]";
    }
  }

  /** Returns the keys that the selected scopes around this body hold. */
  Set<String> heldKeys(Predicate<Owner> selected);

  /** Returns the keys that the selected scopes around a call hold. */
  static Set<String> keysAround(ContextView call, Predicate<Owner> selected) {
    return EnclosingLocks.of(call) instanceof EnclosingScope scope
        ? scope.heldKeys(selected)
        : Set.of();
  }

  /** Adds the keys that a waiter holds itself to its timeout, as they may be the cause. */
  static LockNotAcquiredException explain(LockNotAcquiredException timeout, ContextView waiter) {
    Set<String> held = keysAround(waiter, anyOwner -> true); // Stores may share a server.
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
