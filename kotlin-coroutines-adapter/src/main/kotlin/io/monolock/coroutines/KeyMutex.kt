// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import io.monolock.internal.Text
import kotlinx.coroutines.CoroutineScope

/**
 * A distributed mutex with fixed keys and options, created by [SuspendingLocker.mutex].
 *
 * Unlike [Mutex][kotlinx.coroutines.sync.Mutex], it has no `unlock` or `owner`, and the lock can be
 * lost while a block runs. It is reentrant only if its locker is. Waiters are served in FIFO order
 * within a process, and across processes if the lock is [fair][LockOptions.fair].
 *
 * Instances are stateless and thread-safe. All mutexes for the same key exclude each other.
 */
public class KeyMutex internal constructor(
  private val locker: ReactiveLocker,
  private val keys: Collection<String>,
  private val options: LockOptions,
) {
  // these throw for bad input, before anything is locked; each await is an acquisition of its own
  private val acquisition = locker.acquire(keys, LockOptions.forScope(options))
  private val attempt = locker.tryAcquire(keys, LockOptions.forScope(options))

  /** Waits for the lock and runs [block] under it. See [SuspendingLocker.withLock]. */
  public suspend fun <T> withLock(block: suspend CoroutineScope.(Lock) -> T): T =
    locker.runAndRelease(
      acquisition.refreshedUntilResumed { awaitGranted(options) },
      options,
      block,
    )

  /**
   * Runs [block] under the lock, or returns null if it is busy. See [SuspendingLocker.tryWithLock].
   */
  public suspend fun <T : Any> tryWithLock(block: suspend CoroutineScope.(Lock) -> T): T? =
    attempt
      .refreshedUntilResumed {
        awaitLock(options)
      }?.let { locker.runAndRelease(it, options, block) }

  override fun toString(): String = "KeyMutex(${Text.shown(keys)})"
}
