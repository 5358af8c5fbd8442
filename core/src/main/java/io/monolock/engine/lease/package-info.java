// SPDX-License-Identifier: Apache-2.0
/**
 * Ownership: what each token holds in the store, and how it is refreshed, released and cleaned up.
 * Internal API.
 *
 * <p>A {@link Lease} is everything that one token owns. A {@link Hold} is one caller's use of a
 * lease. Read those two first, then {@link PendingCommands} and {@link Release}. The layers above
 * are called only through {@link LeaseListener} and {@link HoldListener}.
 *
 * <p>All mutable state is guarded by the engine lock, and methods require it unless they say
 * otherwise.
 */
@NullMarked
package io.monolock.engine.lease;

import org.jspecify.annotations.NullMarked;
