// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.reactor.Leadership
import io.monolock.spring.Locked
import io.monolock.spring.Locked.OnBusy
import io.monolock.spring.MonolockAutoConfiguration
import io.monolock.test.FaultProxy
import io.monolock.test.RedisExtension
import io.monolock.test.RedisServer
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.concurrent.CompletableFuture

/** Every single-attempt call of the adapters survives a connection reset while it is in flight. */
@ExtendWith(RedisExtension::class)
class SingleAttemptTest(
  private val server: RedisServer,
) {
  open class Jobs {
    @Locked(keys = ["#p0"], onBusy = OnBusy.SKIP)
    open fun reactive(key: String): Mono<String> = Mono.just(key)

    @Locked(keys = ["#p0"], onBusy = OnBusy.SKIP)
    open fun blocking(key: String): String? = key
  }

  private fun calls(
    locker: ReactiveLocker,
    jobs: Jobs,
  ): Map<String, (String) -> Any?> {
    val hour = Duration.ofHours(1)
    return mapOf(
      "oncePer" to { key -> Leadership.of(locker, key, hour).oncePer(hour, Mono.just(1)).block() },
      "reactive SKIP" to { key -> jobs.reactive(key).block() },
      "blocking SKIP" to jobs::blocking,
      "tryWithLock" to { key -> runBlocking { locker.suspending().tryWithLock(key) { 1 } } },
      "tryAcquire" to { key -> runBlocking { locker.suspending().tryAcquire(key) } },
    )
  }

  @Test
  fun attemptIsRepeatedOnNewConnection() {
    FaultProxy.before(server).use { proxy ->
      ApplicationContextRunner()
        .withConfiguration(
          AutoConfigurations.of(
            MonolockAutoConfiguration::class.java,
            LockedAutoConfiguration::class.java,
          ),
        ).withPropertyValues("monolock.redis.url=${proxy.uri()}", "monolock.command-timeout=20s")
        .withBean(Jobs::class.java)
        .run { context ->
          val locker = context.getBean(ReactiveLocker::class.java)
          for ((key, call) in calls(locker, context.getBean(Jobs::class.java))) {
            locker.withLock("connect", Mono.just(1)).block()
            val replies = proxy.holdReplies()
            val result = CompletableFuture.supplyAsync { call(key) }
            await().until { server.commandAsLong("EXISTS", key) == 1L }
            proxy.cut()
            replies.release()

            assertThat(result.get()).describedAs(key).isNotNull()
          }
        }
    }
  }
}
