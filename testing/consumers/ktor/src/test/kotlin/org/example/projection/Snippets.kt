// SPDX-License-Identifier: Apache-2.0
package org.example.projection

import io.ktor.server.application.Application
import io.ktor.server.cio.CIO
import io.ktor.server.engine.embeddedServer
import io.monolock.LockerClosedException
import io.monolock.coroutines.SuspendingLocker
import io.monolock.test.RedisServer
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import org.awaitility.Awaitility.await
import org.example.payments.locker
import org.junit.jupiter.api.Test
import org.slf4j.LoggerFactory
import java.util.concurrent.LinkedBlockingQueue
import java.util.concurrent.TimeUnit
import kotlin.test.assertEquals
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

private val log = LoggerFactory.getLogger(Snippets::class.java)

suspend fun SuspendingLocker.lead(work: suspend () -> Unit) {
  while (true) {
    try {
      whileLeader("projection") { work() }
    } catch (e: LockerClosedException) {
      return
    } catch (e: Exception) {
      currentCoroutineContext().ensureActive()
      log.error("Projection failed", e)
    }
    delay(5.seconds)
  }
}

fun Application.projection(url: String) {
  val locker = locker(url)
  launch { locker.lead { project() } }
}

private val events = LinkedBlockingQueue<Pair<String, Application>>()

private suspend fun Application.project() {
  events += "starts" to this
  try {
    awaitCancellation()
  } finally {
    withContext(NonCancellable) { delay(300.milliseconds) }
    events += "ends" to this
  }
}

/** Runs the manual's leader election in Ktor on two servers. */
class Snippets {
  private fun nextEvent() = events.poll(60, TimeUnit.SECONDS)

  @Test
  fun leaderIsElectedAfterRefusedLoginsAndResignsAtShutdown() {
    RedisServer.start().use { redis ->
      val url = redis.uri().replace("://", "://app:secret@")
      val servers =
        List(2) { embeddedServer(CIO, port = 0, host = "127.0.0.1") { projection(url) }.start() }
      await().atMost(60, TimeUnit.SECONDS).until { refusedLogins(redis) >= 6 }
      redis.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")

      val elected = nextEvent()
      val (leader, follower) = servers.sortedBy { it.application != elected.second }
      val successor = follower.application
      leader.stop()

      assertEquals("ends" to elected.second, nextEvent())
      assertEquals("starts" to successor, nextEvent())
      follower.stop()
      assertEquals("ends" to successor, nextEvent())
      assertEquals(0, redis.commandAsLong("EXISTS", "lock:projection"))
    }
  }

  private fun refusedLogins(redis: RedisServer): Long {
    val entry = (redis.command("ACL", "LOG") as List<*>).firstOrNull() as List<*>?
    return entry?.get(entry.indexOf("count") + 1) as Long? ?: 0
  }
}
