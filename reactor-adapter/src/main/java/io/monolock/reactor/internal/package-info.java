// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps a lock until the coroutines that were cancelled under it have ended. Internal API.
 *
 * <p>Spring cancels a proxied suspend function but does not join it. {@code CoroutineTracker}
 * reports it as a task to the innermost scope's {@code UnjoinedWork}, and a scope is a task of its
 * parent. A task is <em>abandoned</em> once its caller has stopped waiting, and the lock outlasts
 * all abandoned tasks. Any other task that outlives the body was detached on purpose.
 *
 * <p>The cleanup of an abandoned task may ask for the scope's key, and would wait for itself.
 * <b>Cleanup gets the key once the body that acquired it has ended. It borrows the lock if that
 * suffices; otherwise the lock is released for it.</b> A <em>loan</em> is an acquisition with the
 * scope's token, and the later of the two releases frees the key.
 *
 * <p>The engine passes each acquisition to the {@code LockLender} in its Reactor context, or else
 * to the {@code ThreadBinding} of its thread. It counts as cleanup if one of the scopes between it
 * and the key's holder has an abandoned task. The holder's {@code LoanQueue} then serves it.
 */
@NullMarked
package io.monolock.reactor.internal;

import org.jspecify.annotations.NullMarked;
