// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.withContext
import kotlin.time.Duration
import kotlin.time.toJavaDuration

/**
 * Extends the lock to at least [ttl] from now; it is never shortened. After cancellation or a store
 * error, the extension may or may not have taken effect.
 *
 * @param ttl 10 ms to 365 days, rounded up to whole milliseconds
 * @throws io.monolock.LockLostException if the lock is no longer held
 * @throws io.monolock.LockStoreException if the store fails
 * @throws IllegalArgumentException if the TTL is out of range
 */
public suspend fun Lock.extend(ttl: Duration) {
  extend(ttl.toJavaDuration()).await()
}

/**
 * Releases the lock and waits for the result. The call is not cancellable, so it is safe in a
 * `finally` block. It never affects another holder, and repeated calls return the first result.
 *
 * @return true if the lock was released, or false if it was no longer held. The keys stay locked
 *   for any remaining [io.monolock.LockOptions.holdAtLeast].
 * @throws io.monolock.LockStoreException if the store fails until the command timeout; the release
 *   continues in the background
 */
public suspend fun Lock.releaseAndJoin(): Boolean =
  withContext(NonCancellable) {
    release().await() == true
  }
