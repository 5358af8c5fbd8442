// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

import io.monolock.LockLostException
import io.monolock.LockLostException.Reason.RELEASED

/**
 * One request for a lock, and its possession once it is granted.
 *
 * @property around the holders whose scopes contain the request
 */
class Holder(
  val name: String,
  val key: Key,
  val reads: Boolean,
  val around: List<Holder>,
) {
  /** Null until the lock is granted. */
  var hasBodyEnded: (() -> Boolean)? = null
  var mayBeLost = false
  var mayBeReleasedForCleanup = false

  /** The unrelated holders that have received the key since this one did. */
  val successors = mutableListOf<Holder>()

  override fun toString() = "$name on $key"
}

/**
 * Checks the rules in the KDoc of `SuspendingLocker.withLock`:
 *
 * 1. No unrelated caller gets a key while work runs under it, even in a cancelled function.
 * 2. Cleanup gets the key only once the body that acquired it has ended.
 *
 * The KDoc has two exceptions: a lock that is lost, and a lock that is released for cleanup.
 */
class Oracle {
  private val holders = mutableListOf<Holder>()
  private val deletions = mutableListOf<Key>()
  private val violations = sortedSetOf<String>()

  @Synchronized
  fun faults(): Set<String> = violations.toSet()

  @Synchronized
  fun keys(): Set<Key> = holders.map { it.key }.toSet()

  /** A scope that has reentered a lock is told if that lock is released for cleanup. */
  @Synchronized
  fun keysThatMayEnd(reason: LockLostException.Reason): List<Key> =
    holders
      .filter { it.mayBeLost || (it.mayBeReleasedForCleanup && reason == RELEASED) }
      .map { it.key }

  /** Counts the cleanups that have received the key of a scope around them. */
  @Synchronized
  fun servedCleanups() =
    holders.count { it.hasBodyEnded != null && it.around.any { outer -> outer.key == it.key } }

  @Synchronized
  fun report(fault: String) {
    violations += fault
  }

  @Synchronized
  fun onRequest(
    holder: Holder,
    canBorrow: Boolean,
  ) {
    holder.mayBeLost = holder.key in deletions
    holders += holder
    val lenders = holder.around.filter { it.key == holder.key }
    lenders
      .takeLastWhile { !canBorrow || (it.reads && !holder.reads) }
      .forEach { it.mayBeReleasedForCleanup = true }
  }

  @Synchronized
  fun onGrant(
    holder: Holder,
    hasBodyEnded: () -> Boolean,
  ) {
    for (earlier in holders.filter { it.key == holder.key && !(it.reads && holder.reads) }) {
      val hasEnded = earlier.hasBodyEnded ?: continue
      if (earlier !in holder.around) {
        earlier.successors += holder
      } else if (!hasEnded() && !earlier.mayBeLost) {
        report("cleanup $holder runs beside the body of $earlier")
      }
    }
    holder.hasBodyEnded = hasBodyEnded
  }

  /** Checks that work may use the data under a lock now. */
  @Synchronized
  fun onWork(holder: Holder) {
    val wasReleased = holder.mayBeReleasedForCleanup && checkNotNull(holder.hasBodyEnded)()
    if (!holder.mayBeLost && !wasReleased) {
      holder.successors.find { !it.mayBeLost }?.let { report("$it overlaps $holder") }
    }
  }

  /** Excuses every request from before the end of the deletion. */
  @Synchronized
  fun beforeDeletion(key: Key) {
    deletions += key
    holders.filter { it.key == key }.forEach { it.mayBeLost = true }
  }

  @Synchronized
  fun afterDeletion(key: Key) {
    deletions -= key
  }
}
