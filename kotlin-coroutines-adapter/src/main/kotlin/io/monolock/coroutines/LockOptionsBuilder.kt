// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockOptions
import reactor.util.retry.Retry
import kotlin.time.Duration
import kotlin.time.toJavaDuration
import kotlin.time.toKotlinDuration

/**
 * Creates options from a TTL and [settings]. Other options have the defaults of [LockOptions], not
 * those of a locker. To keep a locker's defaults, such as its metadata, use
 * [SuspendingLocker.options].
 *
 * @param ttl 10 ms to 365 days, rounded up to whole milliseconds
 * @throws IllegalArgumentException if a value is out of range
 */
public fun lockOptions(
  ttl: Duration,
  settings: LockOptionsBuilder.() -> Unit = {},
): LockOptions = lockOptions(LockOptions.of(ttl.toJavaDuration()), settings)

/**
 * Returns a copy of [from] with [settings] applied.
 *
 * ```kotlin
 * val noWait = lockOptions(from = locker.reactive.defaults()) { waitAtMost = Duration.ZERO }
 * ```
 *
 * @throws IllegalArgumentException if a value is out of range
 */
public fun lockOptions(
  from: LockOptions,
  settings: LockOptionsBuilder.() -> Unit,
): LockOptions = LockOptionsBuilder(from).apply(settings).options

/**
 * Builds [LockOptions] by assignment; see that class for ranges and defaults. Assigning an invalid
 * value throws [IllegalArgumentException].
 */
public class LockOptionsBuilder internal constructor(
  internal var options: LockOptions,
) {
  /** The time after which the lock expires unless it is refreshed. */
  public var ttl: Duration
    get() = options.ttl().toKotlinDuration()
    set(value) {
      options = options.ttl(value.toJavaDuration())
    }

  /** The backoff between attempts of the first waiter in the local queue. */
  public var retry: Retry
    get() = options.retry()
    set(value) {
      options = options.retry(value)
    }

  /** The maximum time to wait for the lock; zero means a single attempt. */
  public var waitAtMost: Duration
    get() = options.waitAtMost().toKotlinDuration()
    set(value) {
      options = options.waitAtMost(value.toJavaDuration())
    }

  /** Whether the lock is refreshed while its block runs. */
  public var autoRefresh: Boolean
    get() = options.autoRefresh()
    set(value) {
      options = options.autoRefresh(value)
    }

  /** The time after the grant at which a refreshed lock ends, even if the TTL is longer. */
  public var maxHold: Duration
    get() = options.maxHold().toKotlinDuration()
    set(value) {
      options = options.maxHold(value.toJavaDuration())
    }

  /** Whether the lock gets a fencing token. */
  public var fenced: Boolean
    get() = options.fenced()
    set(value) {
      options = options.fenced(value)
    }

  /** Diagnostic text stored with the lock, such as a host name. */
  public var metadata: String
    get() = options.metadata()
    set(value) {
      options = options.metadata(value)
    }

  /** A caller-supplied owner token, or null if tokens are generated. Null cannot be assigned. */
  public var token: String?
    get() = options.token().orElse(null)
    set(value) {
      options =
        options.token(
          requireNotNull(value) { "token must be 22 characters of [A-Za-z0-9_-], was null" },
        )
    }

  /** How long a single attempt waits for an unavailable store. */
  public var waitForStore: Duration
    get() = options.waitForStore().toKotlinDuration()
    set(value) {
      options = options.waitForStore(value.toJavaDuration())
    }

  /** The minimum time for which the keys stay locked, even after an earlier release. */
  public var holdAtLeast: Duration
    get() = options.holdAtLeast().toKotlinDuration()
    set(value) {
      options = options.holdAtLeast(value.toJavaDuration())
    }

  /** Whether the block runs to completion when its caller is cancelled. */
  public var finishOnCancel: Boolean
    get() = options.finishOnCancel()
    set(value) {
      options = options.finishOnCancel(value)
    }

  /** Whether this is a read lock, which is the same as unlimited [permits]. */
  public var shared: Boolean
    get() = options.shared()
    set(value) {
      options = options.shared(value)
    }

  /** The maximum number of concurrent holders across all processes. */
  public var permits: Int
    get() = options.permits()
    set(value) {
      options = options.permits(value)
    }

  /** How many of the [permits] one acquisition takes. */
  public var weight: Int
    get() = options.weight()
    set(value) {
      options = options.weight(value)
    }

  /** Whether exclusive locks are granted in FIFO order across processes. */
  public var fair: Boolean
    get() = options.fair()
    set(value) {
      options = options.fair(value)
    }

  /** Whether the lock must last until the Spring transaction in which it is taken commits. */
  public var holdUntilCommit: Boolean
    get() = options.holdUntilCommit().orElse(true)
    set(value) {
      options = options.holdUntilCommit(value)
    }
}
