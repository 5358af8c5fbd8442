// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import kotlinx.coroutines.CoroutineScope
import kotlin.time.Duration

/**
 * Runs [block] under a lock with a TTL. This is shorthand for [SuspendingLocker.withLock].
 *
 * ```kotlin
 * val invoice = locker.withLock("order:42", 10.seconds) { render("order:42") }
 * ```
 *
 * Call [suspending] for the other functions, whose names the Java methods would shadow.
 */
public suspend fun <T> ReactiveLocker.withLock(
  key: String,
  ttl: Duration,
  block: suspend CoroutineScope.(Lock) -> T,
): T = suspending().withLock(key, ttl, block)

/** Runs [block] under a lock on several keys, with a TTL. See [SuspendingLocker.withLock]. */
public suspend fun <T> ReactiveLocker.withLock(
  keys: Collection<String>,
  ttl: Duration,
  block: suspend CoroutineScope.(Lock) -> T,
): T = suspending().withLock(keys, ttl, block)

/**
 * Runs [block] under a lock with options. See [SuspendingLocker.withLock].
 *
 * Name the argument: `withLock(key, options = options) { ... }`. Otherwise Kotlin selects the Java
 * method, whose body must return a Mono and cannot suspend.
 */
public suspend fun <T> ReactiveLocker.withLock(
  key: String,
  options: LockOptions,
  block: suspend CoroutineScope.(Lock) -> T,
): T = suspending().withLock(key, options, block)

/**
 * Runs [block] under a lock on several keys. See [SuspendingLocker.withLock].
 *
 * Name the [options] argument, or Kotlin selects the Java method.
 */
public suspend fun <T> ReactiveLocker.withLock(
  keys: Collection<String>,
  options: LockOptions,
  block: suspend CoroutineScope.(Lock) -> T,
): T = suspending().withLock(keys, options, block)
