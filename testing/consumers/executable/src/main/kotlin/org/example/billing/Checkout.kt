// SPDX-License-Identifier: Apache-2.0
package org.example.billing

import io.monolock.spring.Locked
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.coroutineScope
import org.springframework.web.bind.annotation.PathVariable
import org.springframework.web.bind.annotation.PostMapping
import org.springframework.web.bind.annotation.RestController
import kotlin.coroutines.cancellation.CancellationException

/** Pays in a blocking call, which a cancellation cannot stop. */
@RestController
internal open class Checkout(
  private val gateway: Gateway,
) {
  @PostMapping("/orders/{id}/checkout")
  @Locked(keys = ["'order:' + #id"], finishOnCancel = [false])
  open suspend fun checkOut(
    @PathVariable id: Long,
  ): String? =
    coroutineScope {
      try {
        async(Dispatchers.IO) { gateway.pay(id).block() }.await()
      } catch (e: CancellationException) {
        println("Checkout $id was cancelled")
        throw e
      }
    }
}
