// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import org.aspectj.lang.JoinPoint
import org.aspectj.lang.ProceedingJoinPoint
import org.aspectj.lang.annotation.AfterReturning
import org.aspectj.lang.annotation.AfterThrowing
import org.aspectj.lang.annotation.Around
import org.aspectj.lang.annotation.Aspect
import org.aspectj.lang.annotation.Before
import org.slf4j.MDC
import org.springframework.core.Ordered
import org.springframework.core.annotation.Order
import org.springframework.stereotype.Component
import java.util.concurrent.CopyOnWriteArrayList

/** Records advice calls between the lock and the transaction. */
@Aspect
@Component
@Order(Ordered.LOWEST_PRECEDENCE - 10)
class Audit {
  val calls: MutableList<String> = CopyOnWriteArrayList()

  @Around("$OPERATION && args(id, ..)", argNames = "call,id")
  fun around(
    call: ProceedingJoinPoint,
    id: String,
  ): Any? {
    calls += "around $id"
    return call.proceed()
  }

  @Before(OPERATION)
  fun before(call: JoinPoint) {
    calls += "before ${call.signature.name} for ${MDC.get("request")}"
  }

  @AfterReturning(OPERATION)
  fun returned() {
    calls += "returned"
  }

  @AfterThrowing(OPERATION, throwing = "error", argNames = "error")
  fun threw(error: Throwable) {
    calls += "threw ${error.javaClass.simpleName}"
  }

  private companion object {
    const val OPERATION = "execution(* org.example.ledger.Operations.*(..))"
  }
}
