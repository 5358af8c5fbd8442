// SPDX-License-Identifier: Apache-2.0
@file:JvmName("Main")

package org.example.payments

import io.ktor.server.application.createApplicationPlugin
import io.ktor.server.application.install
import io.ktor.server.cio.CIO
import io.ktor.server.engine.connector
import io.ktor.server.engine.embeddedServer
import io.ktor.server.netty.Netty
import io.ktor.server.response.respond
import io.ktor.server.routing.get
import io.ktor.server.routing.post
import io.ktor.server.routing.routing
import kotlinx.coroutines.delay
import kotlinx.coroutines.future.await
import java.net.URI
import java.net.http.HttpClient
import java.net.http.HttpRequest
import java.net.http.HttpResponse.BodyHandlers
import java.time.Duration

private val gateway = HttpClient.newHttpClient()

/** Delays each response, as work after the release of a lock does. */
private val SlowResponses =
  createApplicationPlugin("SlowResponses") {
    onCallRespond { _ -> delay(System.getProperty("response.delay").toLong()) }
  }

fun main() {
  val engine = System.getProperty("engine")
  embeddedServer(
    if (engine == "netty") Netty else CIO,
    configure = {
      connector {
        host = System.getProperty("server.host")
        port = Integer.getInteger("server.port")
      }
      if (engine == "cio-with-grace-period") shutdownGracePeriod = 35_000
    },
  ) {
    val locker = locker(System.getProperty("locks.url"))
    orders(locker, ::charge)
    install(SlowResponses)
    val patient = locker.reactive.defaults().waitAtMost(Duration.ofHours(1))
    routing {
      post("/quotes/42") { call.respond(locker.withLock("order:42", patient) { "12.50" }) }
      get("/quotes/calls") { call.respond("${locker.reactive.activity().size}") }
    }
  }.start(wait = true)
}

suspend fun charge(id: Long): String {
  callGateway("/charge/$id")
  return callGateway("/receipt/$id")
}

/** Polls for the reply, because a stopped Netty event loop never resumes a `delay`. */
private suspend fun callGateway(path: String): String {
  val request = HttpRequest.newBuilder(URI(System.getProperty("gateway.url") + path)).build()
  val reply = gateway.sendAsync(request, BodyHandlers.ofString())
  while (!reply.isDone) delay(20)
  return reply.await().body()
}
