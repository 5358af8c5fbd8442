// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

/**
 * Concurrent requests to one instance.
 *
 * @property closeAfter when the instance's locker is closed, in milliseconds, or null for never
 */
data class Program(
  val requests: List<Step>,
  val closeAfter: Long?,
)

/** One statement of a program. Times are in milliseconds. */
sealed interface Step

/** Uses the data that the enclosing locks protect. Blocking work ignores a cancellation. */
data class Work(
  val millis: Long,
  val blocks: Boolean,
) : Step

/** Runs the body under a lock. */
data class Scope(
  val kind: Kind,
  val key: Key,
  val body: List<Step>,
) : Step {
  enum class Kind(
    val isAnnotated: Boolean = false,
    val reads: Boolean = false,
  ) {
    WITH_LOCK,
    TRY_WITH_LOCK,
    READ_LOCK(reads = true),
    FENCED_LOCK,
    TWO_KEYS,
    FLOW,
    LOCKED(isAnnotated = true),
    LOCKED_READ(isAnnotated = true, reads = true),
    LOCKED_SKIP(isAnnotated = true),
    LOCKED_FINISH(isAnnotated = true),
  }
}

/** Locks a key briefly through an API that is not a `suspend` function. */
data class Call(
  val kind: Kind,
  val key: Key,
) : Step {
  enum class Kind { AWAITED_MONO, BLOCKED_MONO, FUTURE, BLOCKING }
}

/** Runs the body in a scope of a reentrant locker, on a key that is already held. */
data class Reenter(
  val key: Key,
  val body: List<Step>,
) : Step

/** Runs the body in a function behind a Spring proxy, which is cancelled but never joined. */
data class Proxied(
  val body: List<Step>,
) : Step

data class Dispatch(
  val on: Dispatcher,
  val body: List<Step>,
) : Step {
  enum class Dispatcher { DEFAULT, UNCONFINED, FLOW_ON }
}

/** Runs a child coroutine beside its parent. */
data class Fork(
  val child: List<Step>,
  val parent: List<Step>,
) : Step

data class TimeLimit(
  val millis: Long,
  val body: List<Step>,
) : Step

/** Runs the cleanup however the body ends. */
data class Finally(
  val body: List<Step>,
  val cleanup: List<Step>,
) : Step

/** Locks a held key again in a coroutine that has the scope's context, but its own job. */
data class FollowUp(
  val after: Long,
  val request: Step,
) : Step

/** Runs the body, and catches a [Throw] in it. */
data class Catch(
  val body: List<Step>,
) : Step

data object Throw : Step

/** Deletes a held key. If [isNoticed], an extension then reveals the loss. */
data class Lose(
  val key: Key,
  val isNoticed: Boolean,
) : Step

/**
 * A lock key. The requests take the contended keys in ascending order. Any other key belongs to one
 * scope, so it cannot be part of a deadlock.
 */
data class Key(
  val number: Int,
) {
  val isContended get() = number < CONTENDED

  override fun toString() = "k$number"

  companion object {
    const val CONTENDED = 3
  }
}
