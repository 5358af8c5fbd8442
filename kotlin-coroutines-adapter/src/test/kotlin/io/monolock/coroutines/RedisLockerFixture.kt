// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.lettuce.core.RedisClient
import io.monolock.ReactiveLocker
import io.monolock.redis.RedisLockStore
import io.monolock.test.RedisExtension
import io.monolock.test.RedisServer
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.extension.ExtendWith
import reactor.test.scheduler.VirtualTimeScheduler
import java.time.Duration
import java.util.concurrent.TimeUnit

/** Creates lockers on a real server. Each has its own client, like a separate process. */
@ExtendWith(RedisExtension::class)
abstract class RedisLockerFixture(
  protected val server: RedisServer,
) {
  private val lockers = mutableListOf<ReactiveLocker>()
  private val clients = mutableListOf<RedisClient>()

  /** A scope waits one second for its release. This locker's scopes wait however long it takes. */
  protected fun lockerWithStoppedClock(uri: String = server.uri()): SuspendingLocker =
    locker(uri) { timer(VirtualTimeScheduler.create()) }

  protected fun locker(
    uri: String = server.uri(),
    settings: ReactiveLocker.Builder.() -> Unit = {
    },
  ): SuspendingLocker {
    val client = RedisClient.create(uri).also { clients += it }
    return ReactiveLocker
      .builder(RedisLockStore.create(client))
      .commandTimeout(Duration.ofSeconds(20))
      .apply(settings)
      .build()
      .also { lockers += it }
      .suspending()
  }

  @AfterEach
  fun closeAll() {
    lockers.forEach { it.close().block(Duration.ofSeconds(20)) }
    clients.forEach { it.shutdown(0, 2, TimeUnit.SECONDS) }
  }

  protected fun exists(key: String): Boolean = server.commandAsLong("EXISTS", key) == 1L

  protected fun keys(): List<String> =
    (server.command("KEYS", "*") as List<*>).map { it.toString() }
}
