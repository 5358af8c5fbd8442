// SPDX-License-Identifier: Apache-2.0
package org.example.travel

import io.lettuce.core.RedisClient
import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.coroutines.test.virtualLocker
import io.monolock.reactor.CurrentLock
import io.monolock.reactor.ReentrantLocker
import io.monolock.redis.RedisLockStore
import io.monolock.test.RedisServer
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.test.runTest
import java.util.concurrent.ConcurrentHashMap
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertNull
import kotlin.test.assertTrue
import kotlin.time.Duration.Companion.hours

class BookingsTest {
  private val sold = ConcurrentHashMap<String, Int>()

  @Test
  fun twoProcessesNeverSellSameSeat() {
    RedisServer.start().use { server ->
      val clients = List(2) { RedisClient.create(server.uri()) }
      val lockers = clients.map { ReactiveLocker.create(RedisLockStore.create(it)) }
      val bookings = lockers.map { Bookings(it.suspending(), sold) }

      runBlocking(Dispatchers.Default) {
        repeat(100) { i -> launch { bookings[i % 2].book("night") } }
        repeat(20) { i -> launch { bookings[i % 2].bookWithMutex("night") } }
      }
      runBlocking { bookings[0].change("night", "day") }

      assertEquals(mapOf("night" to 119, "day" to 1), sold.toMap())
      lockers.forEach { it.close().block() }
      clients.forEach { it.shutdown() }
    }
  }

  @Test
  fun waitForBusyLockTimesOutInVirtualTime() =
    runTest {
      val locker = virtualLocker().suspending()
      val bookings = Bookings(locker, sold)
      val cleaning = launch { locker.withLock("night") { delay(1.hours) } }
      delay(1)

      assertNull(bookings.bookAtOnce("night"))
      assertFailsWith<LockNotAcquiredException> { bookings.book("night") }
      cleaning.join()

      assertEquals(1, bookings.book("night"))
      assertEquals(1, bookings.seats("night").first())
      assertTrue(bookings.isFree("night"))
    }

  @Test
  fun reactorAndReentrantCallsSeeTheLock() =
    runTest {
      val locker = ReentrantLocker.wrap(virtualLocker()).suspending()
      val bookings = Bookings(locker, sold)

      val booked =
        locker.withLock("night") {
          assertTrue(CurrentLock.require("night").awaitSingle().isValid)
          bookings.book("night")
        }

      assertEquals(1, booked)
    }
}
