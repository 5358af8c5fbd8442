// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

/** One request for a lock, and its possession once it is granted. */
class Holder(
  val name: String,
  val key: Key,
  val reads: Boolean,
) {
  var isGranted = false
  var mayBeLost = false

  /** The holders that have received the key since this one did. */
  val successors = mutableListOf<Holder>()

  override fun toString() = "$name on $key"
}

/**
 * Checks that no other caller gets a key while work runs under it, even in a cancelled function,
 * unless the lock is lost.
 */
class Oracle {
  private val holders = mutableListOf<Holder>()
  private val deletions = mutableListOf<Key>()
  private val violations = sortedSetOf<String>()

  @Synchronized
  fun faults(): Set<String> = violations.toSet()

  @Synchronized
  fun keys(): Set<Key> = holders.map { it.key }.toSet()

  @Synchronized
  fun keysThatMayBeLost(): List<Key> = holders.filter { it.mayBeLost }.map { it.key }

  @Synchronized
  fun report(fault: String) {
    violations += fault
  }

  @Synchronized
  fun onRequest(holder: Holder) {
    holder.mayBeLost = holder.key in deletions
    holders += holder
  }

  @Synchronized
  fun onGrant(holder: Holder) {
    holders
      .filter { it.isGranted && it.key == holder.key && !(it.reads && holder.reads) }
      .forEach { it.successors += holder }
    holder.isGranted = true
  }

  /** Checks that work may use the data under a lock now. */
  @Synchronized
  fun onWork(holder: Holder) {
    if (!holder.mayBeLost) {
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
