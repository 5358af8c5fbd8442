// SPDX-License-Identifier: Apache-2.0
package org.example.orders

import io.monolock.coroutines.SuspendingLocker
import io.monolock.spring.Locked
import io.monolock.spring.test.MonolockTest
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.beans.factory.annotation.Autowired
import org.springframework.context.annotation.Import

/** Runs with the Kotlin and coroutines versions that Spring Boot manages. */
@MonolockTest
@Import(CoroutinesTest.Refunds::class)
@Timeout(60)
class CoroutinesTest {
  open class Refunds {
    @Locked(key = "refund")
    open suspend fun refund(work: suspend () -> String): String {
      delay(1)
      return work()
    }
  }

  @Autowired private lateinit var locker: SuspendingLocker

  @Autowired private lateinit var refunds: Refunds

  @Test
  fun withLockExcludesOtherCallers() =
    runBlocking {
      locker.withLock("order:42") { assertNull(locker.tryWithLock("order:42") { "entered" }) }
      assertEquals("entered", locker.tryWithLock("order:42") { "entered" })
    }

  @Test
  fun lockedSuspendFunctionHoldsItsLock() =
    runBlocking {
      assertEquals("busy", refunds.refund { locker.tryWithLock("refund") { "free" } ?: "busy" })
    }
}
