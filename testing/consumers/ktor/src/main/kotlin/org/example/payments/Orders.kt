// SPDX-License-Identifier: Apache-2.0
package org.example.payments

import io.ktor.http.HttpStatusCode
import io.ktor.server.application.Application
import io.ktor.server.application.ApplicationCallPipeline
import io.ktor.server.application.ApplicationStopPreparing
import io.ktor.server.application.ApplicationStopping
import io.ktor.server.application.call
import io.ktor.server.application.install
import io.ktor.server.http.HttpRequestLifecycle
import io.ktor.server.plugins.statuspages.StatusPages
import io.ktor.server.response.respond
import io.ktor.server.routing.post
import io.ktor.server.routing.routing
import io.monolock.LockException
import io.monolock.ReactiveLocker
import io.monolock.coroutines.SuspendingLocker
import io.monolock.coroutines.finishOnDisconnect
import io.monolock.coroutines.suspending
import io.monolock.redis.RedisLockStore
import kotlinx.coroutines.isActive
import kotlinx.coroutines.job
import kotlinx.coroutines.joinAll
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.coroutines.withTimeoutOrNull
import java.io.IOException
import java.time.Duration

fun Application.locker(url: String): SuspendingLocker {
  val store = RedisLockStore.builder(url).keyPrefix("lock:").build()
  store.warmUp().onErrorComplete().subscribe()
  val locker = ReactiveLocker.builder(store).closeTimeout(Duration.ofSeconds(35)).build()
  monitor.subscribe(ApplicationStopPreparing) {
    locker.announceShutdown()
    locker.drain().then(locker.close()).block()
    val running = coroutineContext.job.children.toList()
    runBlocking { withTimeoutOrNull(5_000) { running.joinAll() } }
  }
  monitor.subscribe(ApplicationStopping) { locker.close().block() }
  return locker.suspending()
}

fun Application.orders(
  locker: SuspendingLocker,
  chargeOnce: suspend (Long) -> String,
) {
  install(HttpRequestLifecycle) { cancelCallOnClose = true }
  intercept(ApplicationCallPipeline.Plugins) {
    finishOnDisconnect {
      try {
        proceed()
      } catch (e: IOException) {
        // The response to a client that has left cannot be written, which needs no warning.
        if (call.isActive || !call.response.isCommitted) throw e
      }
    }
  }
  install(StatusPages) {
    exception<LockException> { call, e -> call.respond(HttpStatusCode.fromValue(e.httpStatus())) }
  }
  val options = locker.reactive.defaults().waitAtMost(Duration.ofSeconds(2))
  routing {
    post("/orders/{id}/payment") {
      val id = call.pathParameters["id"]!!.toLong()
      call.respond(locker.withLock("order:$id", options) { withTimeout(30_000) { chargeOnce(id) } })
    }
  }
}
