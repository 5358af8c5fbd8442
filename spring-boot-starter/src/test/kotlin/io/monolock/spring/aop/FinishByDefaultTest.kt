// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.spring.Instances
import io.monolock.spring.Locked
import io.monolock.spring.Step
import io.monolock.spring.Step.eventually
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.beans.factory.getBean
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture

/** What a caller's cancellation does to a locked method without `finishOnCancel`. */
@ExtendWith(OutputCaptureExtension::class)
class FinishByDefaultTest {
  open class Orders {
    @Locked(key = "a")
    open fun single(work: Mono<String>) = work

    @Locked(key = "a")
    @Suppress("UNCHECKED_CAST")
    open fun future(work: Mono<String>) = work.toFuture() as CompletableFuture<String>

    @Locked(key = "a")
    open suspend fun suspending(work: Mono<String>) = work.awaitSingle()

    @Locked(key = "a", permits = [5])
    open fun permit(work: Mono<String>) = work

    @Locked(key = "a")
    open fun stream(work: Mono<String>): Flux<String> = work.flux()

    @Locked(key = "a", shared = [true])
    open fun read(work: Mono<String>) = work

    @Locked(key = "a", finishOnCancel = [false])
    open fun optedOut(work: Mono<String>) = work

    @Locked(key = "outer")
    open fun outer(work: Mono<String>) = work

    @Locked(key = "a", waitAtMost = "0s", fallback = "whenBusy")
    open fun withFallback(work: Mono<String>) = Mono.just("method")

    open fun whenBusy(
      work: Mono<String>,
      e: LockNotAcquiredException,
    ) = work
  }

  enum class Finishing(
    val call: Orders.(Mono<String>) -> Mono<String>,
  ) {
    MONO({ single(it) }),
    FUTURE({ Mono.fromFuture { future(it) } }),
    SUSPEND({ mono { suspending(it) } }),
    PERMIT({ permit(it) }),
  }

  enum class Following(
    val call: Orders.(Mono<String>) -> Mono<String>,
  ) {
    FLUX({ stream(it).single() }),
    READ({ read(it) }),
    OPTED_OUT({ optedOut(it) }),
  }

  private val instances = Instances()
  private val step = Step()
  private lateinit var locker: ReactiveLocker

  private fun start(vararg properties: String): Orders {
    val application =
      instances.start({ it.register(Orders::class.java) }, "monolock.ttl=1h", *properties)
    locker = application.getBean()
    return application.getBean()
  }

  @AfterEach
  fun assertNoLockRemains() =
    instances.use { eventually().until { locker.activity().isEmpty() && !it.isLocked("a") } }

  private fun cancelDuringStep(call: Mono<String>) {
    val caller = call.subscribe()
    step.awaitStart()
    caller.dispose()
  }

  @ParameterizedTest
  @EnumSource
  fun singleResultFinishesUnderItsLock(form: Finishing) {
    cancelDuringStep(form.call(start(), step.run()))

    step.assertContinuesWhile { instances.isLocked("a") }
    step.complete()
  }

  @ParameterizedTest
  @EnumSource
  fun otherCallIsCancelled(form: Following) {
    cancelDuringStep(form.call(start(), step.run()))

    step.awaitCancellation()
  }

  @ParameterizedTest
  @EnumSource
  fun propertyTurnsFinishingOff(form: Finishing) {
    cancelDuringStep(form.call(start("monolock.finish-on-cancel=false"), step.run()))

    step.awaitCancellation()
  }

  @ParameterizedTest
  @EnumSource(names = ["MONO", "SUSPEND"])
  fun callInsideAnotherLockIsCancelled(form: Finishing) {
    val inner = form.call(start(), step.run())
    cancelDuringStep(locker.withLock("outer", inner))

    step.awaitCancellation()
  }

  @Test
  fun nestedCallFinishesWithOutermostMethod() {
    val orders = start()
    cancelDuringStep(orders.outer(orders.single(step.run())))

    step.assertContinuesWhile { instances.isLocked("a") && instances.isLocked("outer") }
    step.complete()
  }

  @Test
  fun closeLetsNestedCallFinish() {
    val orders = start("monolock.close-timeout=1h")
    val result = orders.outer(orders.single(step.run())).toFuture()
    step.awaitStart()

    locker.close().subscribe()

    step.assertContinuesWhile { !result.isDone }
    step.complete()
    assertThat(result.join()).isEqualTo("done")
  }

  @ParameterizedTest
  @EnumSource
  fun waiterIsCancelled(form: Finishing) {
    val call = form.call(start(), step.run())
    val holder = locker.acquire("a").block()!!
    val caller = call.subscribe()
    eventually().until { locker.activity().size == 2 }

    caller.dispose()

    eventually().until { locker.activity().size == 1 }
    holder.release().block()
    assertThat(step.isRunning).isFalse()
  }

  @Test
  fun methodIsCancelledAfterOneTtl(output: CapturedOutput) {
    cancelDuringStep(start("monolock.ttl=3s").single(step.run()))

    step.awaitCancellation()

    eventually().untilAsserted {
      assertThat(output).contains("Orders.single", "still running 3000 ms after its caller")
    }
  }

  @ParameterizedTest
  @EnumSource
  fun failureThatNoCallerReceivesIsLogged(
    form: Finishing,
    output: CapturedOutput,
  ) {
    cancelDuringStep(form.call(start(), step.run()))
    step.assertContinuesWhile { true }

    step.fail(ArithmeticException("card declined"))

    eventually().untilAsserted {
      assertThat(output).contains("failed after it was cancelled", "card declined")
    }
  }

  @Test
  fun fallbackFinishes() {
    val orders = start()
    val holder = locker.acquire("a").block()!!
    cancelDuringStep(orders.withFallback(step.run()))

    step.assertContinuesWhile { true }
    step.complete()
    holder.release().block()
  }
}
