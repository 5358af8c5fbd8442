// SPDX-License-Identifier: Apache-2.0
package org.example.travel

import io.monolock.coroutines.HeldLock
import io.monolock.coroutines.SuspendingLocker
import io.monolock.coroutines.lockOptions
import io.monolock.coroutines.releaseAndJoin
import io.monolock.coroutines.withLock
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flow
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

/** Sells seats in competition with other processes, which share [sold]. */
class Bookings(
  private val locker: SuspendingLocker,
  private val sold: MutableMap<String, Int>,
) {
  private val patient = lockOptions(ttl = 30.seconds) { waitAtMost = 60.seconds }

  /** Passes the options by position, which must resolve to the suspending function. */
  suspend fun book(train: String): Int = locker.withLock(train, patient) { next(train) }

  suspend fun change(
    from: String,
    to: String,
  ): Int =
    locker.withLock(listOf(from, to), ttl = 10.seconds) {
      sold[from] = sold.getValue(from) - 1
      next(to)
    }

  /** Returns null if the train is locked. */
  suspend fun bookAtOnce(train: String): Int? = locker.tryWithLock(train) { next(train) }

  suspend fun bookWithMutex(train: String): Int = locker.mutex(train).withLock { next(train) }

  suspend fun isFree(train: String): Boolean {
    val lock = locker.tryAcquire(train, lockOptions(ttl = 3.seconds)) ?: return false
    return lock.releaseAndJoin()
  }

  fun seats(train: String): Flow<Int> =
    flow {
      HeldLock.require(train)
      emit(sold[train] ?: 0)
    }.withLock(locker, train)

  private suspend fun next(train: String): Int {
    HeldLock.require(train)
    val before = sold[train] ?: 0
    delay(1.milliseconds)
    sold[train] = before + 1
    return before + 1
  }
}
