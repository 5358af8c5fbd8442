// SPDX-License-Identifier: Apache-2.0
/**
 * Ownership: what each token holds in the store, and how it is refreshed, released and cleaned up.
 * Internal API.
 *
 * <h2>The four ideas</h2>
 *
 * <ol>
 *   <li>A {@link Lease} is everything that one token owns or may own. It is open while a requester,
 *       a hold, a release or a command needs it, and then <em>settled</em>.
 *   <li>A {@link Hold} is one caller's use of a lease. It is granted, then delivered, and ends
 *       once, as released or lost. Its {@link Renewal} moves its deadline, together with the others
 *       of a {@link RefreshGroup}.
 *   <li>A {@link KeyRelease} takes the keys of a hold that has ended, and passes them to a local
 *       waiter or back to the store. It finishes with a response, a permanent error or the expiry
 *       of the keys.
 *   <li>A {@link LeaseCommand} is one store call of a token. {@link PendingCommands} blocks it
 *       until it can neither overtake nor be overtaken by a command that it conflicts with.
 * </ol>
 *
 * <h2>Who changes what</h2>
 *
 * <p>Each class changes only its own fields, under the engine lock. The exception is the index of
 * open refresh groups, in which a group moves or removes its own entry. Methods require that lock
 * unless they say otherwise. Whenever a hold, a release or a command ends, {@link Lease#advance}
 * sends what is unblocked and releases the keys that nothing needs. After a cancellation, a timeout
 * or a late response, a requester therefore only has to say that it no longer needs the keys.
 *
 * <p>{@link LeaseRegistry} is the entry point. The packages above are called only through {@link
 * LeaseListener} and {@link HoldListener}.
 */
@NullMarked
package io.monolock.engine.lease;

import org.jspecify.annotations.NullMarked;
