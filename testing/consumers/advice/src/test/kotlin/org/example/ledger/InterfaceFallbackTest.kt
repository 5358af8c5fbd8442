// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.monolock.LockStoreException
import io.monolock.spring.Locked
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.beans.factory.getBean

/** Since Kotlin 2.2, a class gets a bridge method for each default method that it inherits. */
@Timeout(120)
class InterfaceFallbackTest {
  interface Queueing {
    fun later(
      id: Int,
      outage: LockStoreException,
    ) = "queued $id"
  }

  open class Payments : Queueing {
    @Locked(key = "payments", fallback = "later")
    open fun pay(id: Int) = "paid"

    private fun later(outage: LockStoreException) = "dropped"
  }

  @Test
  fun defaultMethodPrecedesShorterPrivateFallback() =
    duringOutage(Payments::class.java) {
      assertThat(getBean<Payments>().pay(7)).isEqualTo("queued 7")
    }
}
