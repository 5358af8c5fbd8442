// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockMode
import io.monolock.reactor.CurrentLock
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.reactor.ReactorContext
import reactor.core.publisher.Mono
import kotlin.coroutines.AbstractCoroutineContextElement
import kotlin.coroutines.CoroutineContext
import kotlin.jvm.optionals.getOrNull

/**
 * The coroutine context element for the lock of a [withLock][SuspendingLocker.withLock] block, its
 * children, or the upstream of a locked flow.
 *
 * ```kotlin
 * val token = HeldLock.current()?.fencingToken()
 * ```
 *
 * Prefer [current] and [require] to `coroutineContext[HeldLock]`: they also find the locks that
 * Reactor operators and `@Locked` put into the [ReactorContext].
 *
 * A test can supply a lock with `withContext(HeldLock(lock))`, which neither refreshes nor releases
 * it.
 *
 * @property lock the same handle that the block receives
 */
public class HeldLock(
  public val lock: Lock,
) : AbstractCoroutineContextElement(HeldLock) {
  /** Finds the lock in a context. */
  public companion object Key : CoroutineContext.Key<HeldLock> {
    /**
     * Returns the lock of the innermost scope, which may have been lost, or null outside a scope.
     */
    public suspend fun current(): Lock? {
      val context = currentCoroutineContext()
      val ofFlow = context[ReactorContext]?.let { CurrentLock.of(it.context).getOrNull() }
      return ofFlow ?: context[HeldLock]?.lock
    }

    /**
     * Returns the lock through which this coroutine holds [key] exclusively.
     *
     * @throws IllegalStateException if no enclosing scope locks the key exclusively
     * @throws io.monolock.LockLostException if the lock was lost or released
     * @throws IllegalArgumentException if the key is invalid
     */
    public suspend fun require(key: String): Lock =
      CurrentLock.require(key).orPutIn { key in it.keys() && it.mode() == LockMode.EXCLUSIVE }

    /** Returns the lock on [key] like [require], but also accepts a shared lock or a permit. */
    public suspend fun requireShared(key: String): Lock =
      CurrentLock.requireShared(key).orPutIn { key in it.keys() }

    /** The lock of a scope, else one that is in the context of coroutines only, as in a test. */
    private suspend fun Mono<Lock>.orPutIn(fits: (Lock) -> Boolean): Lock =
      try {
        checkNotNull(await())
      } catch (notHeld: IllegalStateException) {
        // a cancellation is one, too: a cancelled block that cleans up still finds its lock
        val putIn = currentCoroutineContext()[HeldLock]?.lock
        putIn?.takeIf { it.isValid && fits(it) } ?: throw notHeld
      }
  }

  override fun toString(): String = "HeldLock($lock)"
}
