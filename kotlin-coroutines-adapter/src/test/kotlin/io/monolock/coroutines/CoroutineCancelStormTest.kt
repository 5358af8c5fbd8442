// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.LockException
import io.monolock.test.DroppedSignals
import io.monolock.test.RedisServer
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.collect
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.sync.Semaphore
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import reactor.core.scheduler.Schedulers
import java.util.concurrent.TimeUnit
import java.util.concurrent.TimeUnit.NANOSECONDS
import java.util.concurrent.atomic.AtomicInteger
import kotlin.math.pow
import kotlin.random.Random
import kotlin.time.Duration
import kotlin.time.Duration.Companion.microseconds
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.minutes
import kotlin.time.Duration.Companion.seconds
import kotlin.time.measureTime

/**
 * Coroutines that are cancelled at a random moment leave nothing in Redis and never violate mutual
 * exclusion. `-Dmonolock.storm.rounds` sets their number.
 */
@ExtendWith(DroppedSignals::class)
@Tag("thorough")
class CoroutineCancelStormTest(
  server: RedisServer,
) : RedisLockerFixture(server) {
  private val options =
    lockOptions(1.minutes) {
      waitAtMost = 30.seconds
      retry =
        reactor.util.retry.Retry
          .fixedDelay(Long.MAX_VALUE, java.time.Duration.ofMillis(5))
    }
  private var scopeDuration = Duration.ZERO
  private val inside = AtomicInteger()
  private val overlaps = AtomicInteger()
  private val granted = AtomicInteger()
  private val held = AtomicInteger()
  private val ended = AtomicInteger()

  /** The calls to cancel. Each takes a locker and the round number. */
  private val kinds: List<suspend (SuspendingLocker, Int) -> Unit> =
    listOf(
      { locker, i ->
        locker.withLock("own:$i", options) {
          held.incrementAndGet()
          awaitCancellation()
        }
      },
      {
        locker,
        i,
        ->
        locker.withLock(listOf("a:$i", "b:$i"), options) { launch { delay(1.minutes) } }
      },
      { locker, _ -> locker.withLock("contended", options) { exclusively { yield() } } },
      { locker, _ -> locker.withLock("contended", options) { exclusively { spin() } } },
      {
        locker,
        _,
        ->
        flow { exclusively { emit(1) } }.withLock(locker, "contended", options).collect()
      },
      { locker, i ->
        locker.withLock(
          "finished:$i",
          options =
            lockOptions(options) {
              finishOnCancel = true
            },
        ) { delay(1.milliseconds) }
      },
      { locker, i ->
        withTimeoutOrNull(Random.nextInt(2_000).microseconds) {
          locker.withLock("timed:$i", options) { awaitCancellation() }
        }
      },
      { locker, i ->
        val lock = locker.acquire("raw:$i", options)
        try {
          awaitCancellation()
        } finally {
          lock.releaseAndJoin()
        }
      },
      { locker, _ -> locker.tryAcquire("contended", options)?.releaseAndJoin() },
    )

  @Test
  fun randomCancellationLeavesNoKeysAndNoOverlap(dropped: DroppedSignals) =
    storm(
      dropped,
      ROUNDS / 5,
    )

  @Test
  fun longRandomCancellationLeavesNoKeysAndNoOverlap(dropped: DroppedSignals) =
    storm(dropped, ROUNDS)

  private fun storm(
    dropped: DroppedSignals,
    rounds: Int,
  ) {
    dropped.allow() // the result of a release whose subscriber is gone
    val lockers = listOf(locker(), locker())
    var started = 0
    runBlocking(Dispatchers.Default) {
      lockers.forEach { it.withLock("warm-up", options) { } }
      scopeDuration =
        measureTime { repeat(50) { lockers[0].withLock("warm-up", options) { } } } / 50
      val slots = Semaphore(IN_FLIGHT)
      // On a busy machine, it takes more rounds until some coroutines reach their block.
      while (started < rounds || granted.get() == 0 || held.get() == 0) {
        val i = started++
        slots.acquire()
        val job =
          launch {
            try {
              kinds[i % kinds.size](lockers[i / kinds.size % 2], i)
            } catch (_: LockException) {
              // a waiter may time out under this load
            }
          }
        job.invokeOnCompletion {
          ended.incrementAndGet()
          slots.release()
        }
        Schedulers.single().schedule(job::cancel, randomDelay(), NANOSECONDS)
      }
    }

    assertThat(ended).hasValue(started)
    assertThat(granted).hasPositiveValue()
    assertThat(held).hasPositiveValue()
    assertThat(overlaps).hasValue(0)
    await().atMost(10, TimeUnit.SECONDS).untilAsserted { assertThat(keys()).isEmpty() }
    await().during(500, TimeUnit.MILLISECONDS).until { keys().isEmpty() }
    assertThat(dropped.errors()).isEmpty()
    assertThat(dropped.values()).allMatch { it is Boolean }
  }

  private suspend fun exclusively(work: suspend () -> Unit) {
    granted.incrementAndGet()
    if (inside.incrementAndGet() > 1) {
      overlaps.incrementAndGet()
    }
    try {
      work()
    } finally {
      inside.decrementAndGet()
    }
  }

  /** Ranges from a fraction to a multiple of a scope's duration, so that every stage is hit. */
  private fun randomDelay(): Long =
    (scopeDuration * 2.0.pow(Random.nextDouble(-5.0, 6.0))).inWholeNanoseconds

  private fun spin() {
    val end = System.nanoTime() + NANOSECONDS.convert(1, TimeUnit.MILLISECONDS)
    while (System.nanoTime() < end) {
      Thread.onSpinWait()
    }
  }

  private companion object {
    private val ROUNDS = Integer.getInteger("monolock.storm.rounds", 10_000)
    private const val IN_FLIGHT = 64
  }
}
