// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.LockLostException
import io.monolock.LockNotAcquiredException
import io.monolock.LockOptions
import io.monolock.LockStoreException
import io.monolock.LockerClosedException
import io.monolock.ReactiveLocker
import io.monolock.blocking.BlockingLock
import io.monolock.redis.RedisLockStore
import io.monolock.spring.Locked
import io.monolock.store.StoreProblem.Reason
import io.monolock.test.RedisServer
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.future.future
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.catchThrowable
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.junit.jupiter.params.provider.ValueSource
import org.reactivestreams.Subscription
import org.slf4j.MDC
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import org.springframework.scheduling.annotation.Async
import org.springframework.scheduling.annotation.EnableAsync
import reactor.core.publisher.BaseSubscriber
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import reactor.core.publisher.SignalType
import reactor.core.publisher.SignalType.CANCEL
import reactor.core.publisher.SignalType.ON_COMPLETE
import reactor.core.scheduler.Schedulers
import java.io.IOException
import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CompletableFuture.completedFuture
import java.util.concurrent.CopyOnWriteArrayList
import java.util.concurrent.Executor
import java.util.concurrent.TimeUnit.MINUTES
import kotlin.concurrent.thread

private val callerThreads =
  Executor { thread(name = "caller", block = it::run) }.asCoroutineDispatcher()

/** When and where the fallback of each kind of method runs. */
@Tag("thorough")
class FallbackTest {
  /** Is called with "method", "busy" or "down". */
  fun interface Step {
    fun run(by: String): String
  }

  open class Orders {
    @Locked(key = "k", fallback = "plainInstead")
    open fun plain(step: Step): String = step.run("method")

    private fun plainInstead(
      step: Step,
      e: LockNotAcquiredException,
    ) = step.run("busy")

    private fun plainInstead(
      step: Step,
      e: LockStoreException,
    ) = step.run("down")

    @Locked(key = "k", fallback = "monoInstead")
    open fun mono(step: Step): Mono<String> = Mono.just(step.run("method"))

    private fun monoInstead(
      step: Step,
      e: LockNotAcquiredException,
    ) = Mono.just(step.run("busy"))

    private fun monoInstead(
      step: Step,
      e: LockStoreException,
    ) = Mono.just(step.run("down"))

    @Locked(key = "k", fallback = "fluxInstead")
    open fun flux(step: Step): Flux<String> = Flux.just(step.run("method"))

    private fun fluxInstead(
      step: Step,
      e: LockNotAcquiredException,
    ) = Flux.just(step.run("busy"))

    private fun fluxInstead(
      step: Step,
      e: LockStoreException,
    ) = Flux.just(step.run("down"))

    @Locked(key = "k", fallback = "futureInstead")
    open fun future(step: Step): CompletableFuture<String> = completedFuture(step.run("method"))

    private fun futureInstead(
      step: Step,
      e: LockNotAcquiredException,
    ) = completedFuture(step.run("busy"))

    private fun futureInstead(
      step: Step,
      e: LockStoreException,
    ) = completedFuture(step.run("down"))

    @Locked(key = "k", fallback = "suspendingInstead")
    open suspend fun suspending(step: Step): String = step.run("method")

    private suspend fun suspendingInstead(
      step: Step,
      e: LockNotAcquiredException,
    ) = step.run("busy")

    private fun suspendingInstead(
      step: Step,
      e: LockStoreException,
    ) = step.run("down")

    @Locked(key = "k", fallback = "forward")
    open fun stream(source: Flux<Int>) = source

    private fun forward(
      source: Flux<Int>,
      e: LockNotAcquiredException,
    ) = source

    @Async
    @Locked(key = "k", fallback = "futureInstead")
    open fun async(step: Step): CompletableFuture<String> = completedFuture(step.run("method"))
  }

  @EnableAsync class Asynchronous

  enum class Kind(
    val start: Orders.(Step) -> CompletableFuture<out String?>,
  ) {
    PLAIN({ step -> completedFuture(step).thenApply(::plain) }),
    MONO({ mono(it).toFuture() }),
    FLUX({ flux(it).single().toFuture() }),
    FUTURE({ future(it) }),
    SUSPEND({ CoroutineScope(callerThreads).future { suspending(it) } }),
    UNCONFINED({ CoroutineScope(Dispatchers.Unconfined).future { suspending(it) } }),
    ASYNC({ async(it) }),
  }

  private val limit = Duration.ofMinutes(1)
  private val server = RedisServer.start()
  private val scheduler = Schedulers.newSingle("locker")
  private val ran = CopyOnWriteArrayList<String>()
  private lateinit var locker: ReactiveLocker

  @AfterEach
  fun stop() {
    MDC.clear()
    scheduler.dispose()
    server.close()
  }

  private fun withOrders(
    wait: Duration = Duration.ZERO,
    url: String = server.uri(),
    finish: Boolean = false,
    test: Orders.() -> Unit,
  ) {
    locker =
      ReactiveLocker
        .builder(RedisLockStore.create(url))
        .defaults(LockOptions.of(Duration.ofHours(1)).waitAtMost(wait).finishOnCancel(finish))
        .commandTimeout(limit)
        .maxWaiters(1)
        .publishOn(scheduler)
        .build()
    contextRunner(classProxy = true, locker)
      .withUserConfiguration(Asynchronous::class.java)
      .withBean(Orders::class.java)
      .run { it.getBean(Orders::class.java).test() }
  }

  private fun Orders.start(
    kind: Kind,
    step: Step = Step { it },
  ) = kind.start(this, Step { step.run(it.also(ran::add)) })

  private fun Orders.call(
    kind: Kind,
    step: Step = Step { it },
  ) = start(kind, step).get(1, MINUTES)

  private fun Orders.failure(
    kind: Kind,
    step: Step =
      Step {
        it
      },
  ) = catchThrowable { call(kind, step) }.cause

  private fun occupyKey() = server.command("SET", "k", "another holder", "EX", "3600")

  private fun awaitWaiter() =
    await().until {
      "tracking_clients:1" in server.commandAsString("INFO", "clients")!!
    }

  @ParameterizedTest
  @EnumSource
  fun exceptionSelectsOverloadWhichRunsWhereTheMethodWould(kind: Kind) =
    withOrders {
      MDC.put("request", "7")
      val place =
        Step { Thread.currentThread().name.takeWhile(Char::isLetter) + MDC.get("request") }
      val ofMethod = call(kind, place)
      val held = locker.acquire("k", locker.defaults().waitAtMost(limit)).block(limit)!!
      assertThat(call(kind, place)).isEqualTo(ofMethod)
      held.release().block(limit)
      occupyKey()
      assertThat(call(kind, place)).isEqualTo(ofMethod)
      server.kill()
      assertThat(call(kind, place)).isEqualTo(ofMethod)

      assertThat(ran).containsExactly("method", "busy", "busy", "down")
    }

  @ParameterizedTest
  @EnumSource
  fun exceptionOfFallbackArrivesUnwrapped(kind: Kind) =
    withOrders {
      occupyKey()

      assertThat(failure(kind) { throw IOException("own") }).isInstanceOf(IOException::class.java)
      assertThat(failure(kind) { throw LinkageError() }).isInstanceOf(LinkageError::class.java)
    }

  @ParameterizedTest
  @EnumSource
  fun lockErrorFromMethodOrFallbackReachesTheCaller(kind: Kind) =
    withOrders {
      val nested = LockNotAcquiredException(setOf("k"), 1, limit, null)

      assertThat(failure(kind) { throw nested }).isSameAs(nested)
      occupyKey()
      assertThat(failure(kind) { throw nested }).isSameAs(nested)

      assertThat(ran).containsExactly("method", "busy")
    }

  @ParameterizedTest
  @EnumSource
  fun wrongPasswordAndClosedLockerReachTheCaller(kind: Kind) =
    withOrders(url = server.uri().replace("://", "://shop:mistyped@")) {
      assertThat(failure(kind)).isInstanceOf(LockStoreException::class.java)
      locker.close().block(limit)
      assertThat(failure(kind)).isInstanceOf(LockerClosedException::class.java)
      assertThat(ran).isEmpty()
    }

  @ParameterizedTest
  @EnumSource
  fun exceededLimitReachesTheCaller(kind: Kind) =
    withOrders(wait = limit) {
      occupyKey()
      start(Kind.MONO)
      awaitWaiter()

      assertThat((failure(kind) as LockStoreException).isLimitExceeded).isTrue()
      assertThat(ran).isEmpty()
    }

  @Test
  fun evictingServerIsNoOutage() =
    withOrders {
      server.configure("maxmemory-policy", "allkeys-lru")
      server.command("SET", "cached", "value")
      server.configure("maxmemory", "1")

      assertThat((failure(Kind.MONO) as LockStoreException).reason()).isEqualTo(Reason.NOT_DURABLE)
      assertThat(ran).isEmpty()
    }

  @ParameterizedTest
  @EnumSource(names = ["MONO", "FLUX", "FUTURE", "UNCONFINED"])
  fun cancelledCallerGetsNoFallback(kind: Kind) =
    withOrders(wait = limit) {
      occupyKey()
      val waiting = start(kind)
      awaitWaiter()

      waiting.cancel(false)
      server.command("DEL", "k")

      assertThat(call(kind)).isEqualTo("method")
      assertThat(ran).containsExactly("method")
    }

  @Test
  fun lostLockReachesTheCaller() =
    withOrders {
      val lose =
        Step {
          server.restartEmpty()
          await().pollInSameThread().until { !BlockingLock.current().get().isValid }
          it
        }

      assertThat(failure(Kind.PLAIN, lose)).isInstanceOf(LockLostException::class.java)
      assertThat(ran).containsExactly("method")
    }

  @Test
  @ExtendWith(OutputCaptureExtension::class)
  fun onlyStoreFailuresWarnAndAtLimitedRate(output: CapturedOutput) =
    withOrders {
      fun warnings() = output.all.lines().count { "runs its fallback" in it }
      occupyKey()
      call(Kind.MONO)
      assertThat(warnings()).isZero()
      server.kill()

      repeat(10) { call(Kind.MONO) }

      assertThat(warnings()).isBetween(1, 5)
    }

  @ParameterizedTest
  @ValueSource(booleans = [true, false])
  fun startedFallbackFollowsFinishOnCancel(finish: Boolean) =
    withOrders(finish = finish) {
      occupyKey()
      val end = CompletableFuture<SignalType>()
      val source = Flux.deferContextual { Flux.range(it.get("first"), 9) }
      val result = stream(source.doFinally(end::complete)).contextWrite { it.put("first", 7) }

      assertThat(result.take(1).toIterable()).containsExactly(7)

      assertThat(end.get(1, MINUTES)).isEqualTo(if (finish) ON_COMPLETE else CANCEL)
    }

  @Test
  fun fallbackDoesNotFinishOnTheCancellingThread() =
    withOrders(finish = true) {
      occupyKey()
      val end = CompletableFuture<String>()
      val started = CompletableFuture<Unit>()
      val source = Flux.range(0, 9).doOnComplete { end.complete(Thread.currentThread().name) }
      val withoutDemand =
        object : BaseSubscriber<Int>() {
          override fun hookOnSubscribe(subscription: Subscription) {}
        }
      stream(source.doOnSubscribe { started.complete(Unit) }).subscribe(withoutDemand)
      started.get(1, MINUTES)
      // Until it has subscribed, the locker's thread could serve the demand itself.
      Mono.just(Unit).subscribeOn(scheduler).block()

      withoutDemand.cancel()

      assertThat(end.get(1, MINUTES)).startsWith("boundedElastic")
    }
}
