// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockException
import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import io.monolock.LockOptions
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.internal.Text
import io.monolock.internal.adapter.LockedRequest
import io.monolock.store.StoreProblem.Reason
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import org.slf4j.LoggerFactory
import reactor.core.publisher.Mono
import reactor.util.retry.Retry
import reactor.util.retry.RetryBackoffSpec
import java.time.Duration
import kotlin.random.Random

private const val FIRST_PAUSE_MILLIS = 100L
private const val LONGEST_PAUSE_MILLIS = 5_000L
private val INDEFINITELY = Duration.ofDays(365)
private val LOG = LoggerFactory.getLogger(SuspendingLocker::class.java)

/**
 * One call of [SuspendingLocker.whileLeader]. It cannot build on [io.monolock.reactor.Leadership],
 * which does not wait for cancelled work to end, so it repeats the rules and pauses of that class's
 * `ElectionAttempt`. Change both together.
 */
internal class Election<T>(
  private val locker: SuspendingLocker,
  private val key: String,
  options: LockOptions,
  private val block: suspend CoroutineScope.(Lock) -> T,
) {
  private val untilElected =
    options
      .waitAtMost(INDEFINITELY)
      .maxHold(INDEFINITELY)
      .finishOnCancel(false)
      .retry(logging(options.retry()))
  private var pauseMillis = FIRST_PAUSE_MILLIS

  @Volatile
  private var isStoreFailing = false

  /** The lock with which the block started in the current round, if it did. */
  private var term: Lock? = null

  suspend fun run(): T {
    val shutdown =
      locker.reactive.shutdownAnnounced().then(
        Mono.error<Any> { LockerClosedException(setOf(key)) },
      )
    return unlessFailedBy(shutdown) { compete() }
  }

  private suspend fun compete(): T {
    while (true) {
      term = null
      try {
        val granted =
          locker.reactive
            .acquire(key, LockOptions.forScope(untilElected))
            .contextWrite(LockedRequest::forStream)
            .refreshedUntilResumed { awaitGranted(untilElected) }
        return locker.reactive.runAndRelease(granted, untilElected) { lock -> lead(lock) }
      } catch (e: LockException) {
        if (!competesAgainAfter(e)) {
          throw e
        }
        log(e)
      }
      delay(Random.nextLong(pauseMillis / 2, pauseMillis + 1))
      pauseMillis = minOf(2 * pauseMillis, LONGEST_PAUSE_MILLIS)
    }
  }

  private suspend fun lead(lock: Lock): T {
    term = lock
    pauseMillis = FIRST_PAUSE_MILLIS
    isStoreFailing = false
    LOG.info("This instance is now the leader for {}", Text.escaped(key))
    // Unlike withLock, keepAlive also signals a release by the block.
    return unlessFailedBy(lock.keepAlive<Any>()) { block(lock) }
  }

  /** Once the block has started, only the loss of its own lock leads to another round. */
  private fun competesAgainAfter(e: LockException): Boolean {
    val lock = term
    return when (e) {
      is LockLostException -> lock == null || (!lock.isValid && lock.keys() == e.keys())
      is LockNotAcquiredException -> lock == null
      is LockStoreException -> lock == null && mayRecover(e)
      else -> false
    }
  }

  /** An administrator can repair a login or a server, but not a misuse or a closed store. */
  private fun mayRecover(e: LockStoreException): Boolean =
    e.isTransient || (e.reason() != Reason.MISUSE && e.reason() != Reason.UNAVAILABLE)

  /** The locker retries transient errors itself, so an outage shows only in the retry spec. */
  private fun logging(retry: Retry): Retry =
    if (retry is RetryBackoffSpec) {
      retry.doBeforeRetry { log(it.failure()) }
    } else {
      Retry.from { signals -> retry.generateCompanion(signals.doOnNext { log(it.failure()) }) }
    }

  private fun log(e: Throwable) {
    val name = Text.escaped(key)
    if (e is LockLostException) {
      LOG.info("This instance is no longer the leader for {}: {}", name, e.message)
    } else if (e is LockStoreException && !isStoreFailing) {
      LOG.warn("Leader election for {} failed with a store error; retrying", name, e)
    }
    isStoreFailing = e is LockStoreException
  }
}

/** Runs [block]. If [signal] fails first, cancels and joins the block and throws that error. */
private suspend fun <T> unlessFailedBy(
  signal: Mono<Any>,
  block: suspend CoroutineScope.() -> T,
): T =
  coroutineScope {
    val watcher = launch(start = CoroutineStart.UNDISPATCHED) { signal.await() }
    coroutineScope(block).also { watcher.cancel() }
  }
