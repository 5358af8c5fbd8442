// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockActivity
import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.coroutines.withLock
import io.monolock.memory.InMemoryLockStore
import io.monolock.reactor.ReentrantLocker
import io.monolock.spring.Locked
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.single
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Tag
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.CsvSource
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import reactor.core.publisher.Mono
import reactor.test.scheduler.VirtualTimeScheduler
import java.time.Duration

private typealias Scope = (String, Mono<String>) -> Mono<String>

/** However scopes are nested, the outer key is held until cancellation reaches the inner work. */
@Tag("thorough")
class NestingMatrixTest {
  private val time = VirtualTimeScheduler.create()
  private val second = Duration.ofSeconds(1)
  private val builder = ReactiveLocker.builder(InMemoryLockStore.create(time))
  private val plain = builder.timer(time).publishOn(time).build()

  open class Annotated {
    @Locked(keys = ["#p0"], finishOnCancel = [false])
    open fun reactive(
      key: String,
      body: Mono<String>,
    ): Mono<String> = body

    @Locked(keys = ["#p0"], finishOnCancel = [false])
    open suspend fun suspended(
      key: String,
      body: Mono<String>,
    ): String = body.awaitSingle()
  }

  private fun scopes(
    locker: ReactiveLocker,
    bean: Annotated,
  ): Map<String, Scope> =
    mapOf(
      "Mono" to { key, body -> locker.withLock(key, body) },
      "Flux" to { key, body -> locker.withLockMany(key, body.flux()).single() },
      "block" to
        coroutine { key, body -> locker.suspending().withLock(key) { body.awaitSingle() } },
      "Flow" to coroutine { key, body -> awaiting(body).withLock(locker, key).single() },
      "@Locked Mono" to bean::reactive,
      "@Locked suspend" to coroutine(bean::suspended),
    )

  private fun awaiting(body: Mono<String>) = flow { emit(body.awaitSingle()) }

  private fun coroutine(run: suspend (String, Mono<String>) -> String): Scope =
    { key, body -> mono(Dispatchers.Unconfined) { run(key, body) } }

  @ParameterizedTest
  @CsvSource("false, b, c", "true, a, a", "true, b, a", "true, a, c")
  fun outerKeyIsHeldUntilWorkIsCancelled(
    reentrant: Boolean,
    middleKey: String,
    innerKey: String,
  ) {
    val locker = if (reentrant) ReentrantLocker.wrap(plain) else plain
    ApplicationContextRunner()
      .withConfiguration(AutoConfigurations.of(LockedAutoConfiguration::class.java))
      .withBean(ReactiveLocker::class.java, { locker })
      .withBean(Annotated::class.java)
      .run { context ->
        val scopes = scopes(locker, context.getBean(Annotated::class.java))
        val middles = scopes + mapOf<String, Scope>("nothing" to { _, body -> body })
        for ((outerName, outer) in scopes) {
          for ((middleName, middle) in middles) {
            for ((innerName, inner) in scopes) {
              val name = "$outerName around $middleName around $innerName"
              val nested = { work: Mono<String> -> middle(middleKey, inner(innerKey, work)) }
              verify("$name, timeout inside") { outer("a", timed(nested(it))) }
              verify("$name, timeout outside") { timed(outer("a", nested(it))) }
            }
          }
        }
      }
  }

  private fun timed(source: Mono<String>) = source.timeout(second, Mono.just("timed out"), time)

  private fun verify(
    name: String,
    around: (Mono<String>) -> Mono<String>,
  ) {
    var atCancellation = emptyList<LockActivity>()
    val work = Mono.never<String>().doOnCancel { atCancellation = plain.activity() }

    val result = around(work).toFuture()
    time.advanceTimeBy(second.multipliedBy(2))

    assertThat(result).describedAs(name).isCompletedWithValue("timed out")
    assertThat(atCancellation)
      .describedAs(name)
      .anyMatch { "a" in it.keys }
      .allMatch { it.state == LockActivity.State.HELD }
    assertThat(plain.activity()).describedAs(name).isEmpty()
  }
}
