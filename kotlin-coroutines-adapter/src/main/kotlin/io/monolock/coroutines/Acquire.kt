// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import kotlin.time.Duration

// The LockOptions overloads are hidden: with positional arguments Kotlin picks the Java member,
// whose Mono locks nothing until it is subscribed. They remain for code that is already compiled.

private const val ADVICE = "Use the function of the same name on SuspendingLocker."
private const val SUSPENDING = "io.monolock.coroutines.suspending"

/** Delegates to [SuspendingLocker.acquire]. */
@Deprecated(ADVICE, ReplaceWith("suspending().acquire(key, ttl, settings)", SUSPENDING))
public suspend fun ReactiveLocker.acquire(
  key: String,
  ttl: Duration,
  settings: LockOptionsBuilder.() -> Unit = {},
): Lock = suspending().acquire(key, ttl, settings)

/** Delegates to [SuspendingLocker.acquire]. */
@Deprecated(ADVICE, level = DeprecationLevel.HIDDEN)
public suspend fun ReactiveLocker.acquire(
  key: String,
  options: LockOptions,
): Lock = suspending().acquire(key, options)

/** Delegates to [SuspendingLocker.acquire]. */
@Deprecated(ADVICE, ReplaceWith("suspending().acquire(keys, ttl, settings)", SUSPENDING))
public suspend fun ReactiveLocker.acquire(
  keys: Collection<String>,
  ttl: Duration,
  settings: LockOptionsBuilder.() -> Unit = {},
): Lock = suspending().acquire(keys, ttl, settings)

/** Delegates to [SuspendingLocker.acquire]. */
@Deprecated(ADVICE, level = DeprecationLevel.HIDDEN)
public suspend fun ReactiveLocker.acquire(
  keys: Collection<String>,
  options: LockOptions,
): Lock = suspending().acquire(keys, options)

/** Delegates to [SuspendingLocker.tryAcquire]. */
@Deprecated(ADVICE, ReplaceWith("suspending().tryAcquire(key, ttl, settings)", SUSPENDING))
public suspend fun ReactiveLocker.tryAcquire(
  key: String,
  ttl: Duration,
  settings: LockOptionsBuilder.() -> Unit = {},
): Lock? = suspending().tryAcquire(key, ttl, settings)

/** Delegates to [SuspendingLocker.tryAcquire]. */
@Deprecated(ADVICE, level = DeprecationLevel.HIDDEN)
public suspend fun ReactiveLocker.tryAcquire(
  key: String,
  options: LockOptions,
): Lock? = suspending().tryAcquire(key, options)

/** Delegates to [SuspendingLocker.tryAcquire]. */
@Deprecated(ADVICE, ReplaceWith("suspending().tryAcquire(keys, ttl, settings)", SUSPENDING))
public suspend fun ReactiveLocker.tryAcquire(
  keys: Collection<String>,
  ttl: Duration,
  settings: LockOptionsBuilder.() -> Unit = {},
): Lock? = suspending().tryAcquire(keys, ttl, settings)

/** Delegates to [SuspendingLocker.tryAcquire]. */
@Deprecated(ADVICE, level = DeprecationLevel.HIDDEN)
public suspend fun ReactiveLocker.tryAcquire(
  keys: Collection<String>,
  options: LockOptions,
): Lock? = suspending().tryAcquire(keys, options)
