// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.spring.Locked
import io.monolock.spring.functions.contextRunner
import io.r2dbc.spi.ConnectionFactories
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableSharedFlow
import kotlinx.coroutines.flow.asFlow
import kotlinx.coroutines.flow.buffer
import kotlinx.coroutines.flow.channelFlow
import kotlinx.coroutines.flow.emptyFlow
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.reactive.asFlow
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatIllegalStateException
import org.assertj.core.api.Assertions.catchThrowable
import org.assertj.core.api.SoftAssertions.assertSoftly
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.reactivestreams.Publisher
import org.springframework.aop.framework.Advised
import org.springframework.beans.factory.annotation.Autowired
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.core.io.ByteArrayResource
import org.springframework.http.ResponseEntity
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.r2dbc.core.DatabaseClient
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import org.springframework.web.reactive.function.BodyInserters
import org.springframework.web.reactive.function.server.ServerResponse
import org.springframework.web.reactive.function.server.ServerResponse.ok
import org.springframework.web.reactive.function.server.bodyAndAwait
import org.springframework.web.reactive.function.server.bodyValueAndAwait
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody
import reactor.core.publisher.Flux
import reactor.core.publisher.Hooks
import reactor.core.publisher.Mono
import reactor.core.publisher.Sinks
import java.time.Duration
import java.util.UUID
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CompletableFuture.completedFuture
import org.springframework.web.servlet.function.ServerResponse as MvcResponse

/** A response must not leave work for the time after the release. */
class ResponseCheckTest {
  open class Handlers {
    @Locked(key = "k")
    open fun route(response: Mono<ServerResponse>): Mono<ServerResponse> = response

    @Locked(key = "k")
    open suspend fun coRoute(response: suspend () -> ServerResponse): ServerResponse = response()

    @Locked(key = "k")
    open fun mvcRoute(response: MvcResponse): MvcResponse = response

    @Locked(key = "k")
    open fun entity(body: Any): ResponseEntity<*> = ResponseEntity.ok(body)

    @Locked(key = "k")
    open fun anything(result: Mono<*>): Mono<*> = result

    @Locked(key = "k", finishOnCancel = [false])
    open fun future(result: CompletableFuture<Any>): CompletableFuture<Any> = result

    @Locked(key = "k", waitAtMost = "0s", fallback = "lazily")
    open fun withFallback(): Mono<ServerResponse> = ok().build()

    private fun lazily(busy: LockNotAcquiredException) = ok().body(work(), String::class.java)
  }

  open class Services {
    @Locked(key = "k")
    open fun rows(): Flux<String> = work().flux()

    @Locked(key = "k")
    open fun text(): Mono<ResponseEntity<String>> = work().map { ResponseEntity.ok(it) }
  }

  open class Orders {
    @Transactional
    @Locked(key = "k")
    open fun place(response: Mono<ServerResponse>): Mono<ServerResponse> = response
  }

  open class InCycle : Handlers() {
    @Autowired lateinit var partner: Partner
  }

  class Partner {
    @Autowired lateinit var handlers: InCycle
  }

  @EnableTransactionManagement(proxyTargetClass = true)
  class Transactions

  private val runner = contextRunner(classProxy = true)

  @AfterEach
  fun resetHooks() = Hooks.resetOnOperatorDebug()

  private fun withHandlers(
    base: ApplicationContextRunner = runner.withBean(Handlers::class.java),
    test: Handlers.() -> Unit,
  ) {
    base.run { it.getBean(Handlers::class.java).test() }
  }

  private fun body(producer: Any) = ok().body(producer, String::class.java)

  private fun <T> assertOutcomes(
    refused: List<T>,
    accepted: List<T>,
    call: (T) -> Unit,
  ) = assertSoftly { softly ->
    refused.forEachIndexed { i, each ->
      softly
        .assertThat(catchThrowable { call(each) }?.message)
        .describedAs("refused[$i]")
        .contains(REFUSAL)
    }
    accepted.forEachIndexed { i, each ->
      softly.assertThat(catchThrowable { call(each) }).describedAs("accepted[$i]").isNull()
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = [false, true])
  fun onlyPublisherWithPendingWorkIsRefused(debug: Boolean) =
    withHandlers {
      if (debug) Hooks.onOperatorDebug()
      val events = Sinks.many().multicast().directBestEffort<String>()
      val ofDriver = Publisher<String> { work().subscribe(it) }

      assertOutcomes(
        refused =
          listOf(
            body(work()),
            body(work().checkpoint()),
            body(work().flux()),
            body(work().thenReturn("done")),
            body(Mono.defer { work() }),
            body(Mono.just("a").map { it.uppercase() }),
            body(Flux.just("a", "b").concatMap { work() }),
            body(work().cache().flatMap { work() }),
            body(work().flux().startWith("a")),
            body(ofDriver),
            body(Mono.from(ofDriver)),
            body(Mono.fromFuture(CompletableFuture<String>())),
            body(Mono.fromFuture { completedFuture("a") }),
            body(CompletableFuture<String>()),
            ok().body(BodyInserters.fromPublisher(work(), String::class.java)),
            ok().body(BodyInserters.fromProducer(work(), String::class.java)),
            ok().build(work().then()),
            ok().render("view", mapOf("rows" to work())),
          ),
        accepted =
          listOf(
            ok().build(),
            ok().bodyValue("a"),
            ok().bodyValue(ByteArrayResource(ByteArray(1))),
            body(Mono.just("a")),
            body(Mono.just("a").checkpoint("named")),
            body(Mono.just("a").flux()),
            body(Mono.empty<String>()),
            body(Mono.error<String>(UnsupportedOperationException())),
            body(Flux.empty<String>()),
            body(Flux.just("a")),
            body(Flux.just("a", "b").checkpoint()),
            body(Flux.fromArray(arrayOf("a", "b"))),
            body(Flux.fromIterable(listOf("a", "b")).take(1)),
            body(Mono.fromFuture(completedFuture("a"))),
            body(completedFuture("a")),
            body(work().cache()),
            body(events.asFlux().map { it.uppercase() }),
            body(events.asFlux().startWith("hello")),
            body(
              events
                .asFlux()
                .mergeWith(
                  Flux.interval(Duration.ofHours(1)).map { "beat" },
                ).map { it },
            ),
            body(Flux.concat(Mono.just("a"), Mono.just("b"))),
            body(work().flux().share()),
            ok().body(BodyInserters.empty<Any>()),
            ok().body(BodyInserters.fromValue("a")),
            ok().body(BodyInserters.fromPublisher(Mono.just("a"), String::class.java)),
            ok().body(BodyInserters.fromResource(ByteArrayResource(ByteArray(1)))),
            ok().render("view", mapOf("rows" to listOf("a"))),
          ),
      ) { route(it).block() }
    }

  @Test
  fun onlyFlowWithPendingWorkIsRefused() =
    withHandlers {
      assertOutcomes<Flow<String>>(
        refused =
          listOf(
            flow { emit("a") },
            channelFlow { send("a") },
            work().asFlow(),
            work().asFlow().buffer(),
            flowOf("a").map { it.uppercase() },
          ),
        accepted =
          listOf(
            emptyFlow(),
            flowOf("a"),
            flowOf("a", "b").buffer(),
            listOf("a").asFlow(),
            Flux.just("a", "b").asFlow(),
            MutableSharedFlow<String>().map { it.uppercase() },
          ),
      ) { runBlocking { coRoute { ok().bodyAndAwait(it) } } }
      assertThat(runBlocking { coRoute { ok().bodyValueAndAwait("a") } }).isNotNull()
    }

  @Test
  fun entityIsRefusedForBodyThatItsTypeHides() =
    withHandlers {
      val refused = listOf(work(), StreamingResponseBody {})
      val accepted = listOf("a", Mono.just("a"), ByteArrayResource(ByteArray(1)))

      assertOutcomes(refused, accepted) { entity(it) }
      assertOutcomes(refused, accepted) { anything(Mono.just(ResponseEntity.ok(it))).block() }
      assertOutcomes(refused, accepted) { future(completedFuture(ResponseEntity.ok(it))).join() }
    }

  @Test
  fun responseOfSpringMvcIsChecked() =
    withHandlers {
      assertOutcomes(
        refused =
          listOf(
            MvcResponse.ok().body(work()),
            MvcResponse.async(CompletableFuture<Any>()),
          ),
        accepted = listOf(MvcResponse.ok().body("a"), MvcResponse.ok().build()),
      ) { mvcRoute(it) }
    }

  @Test
  fun refusalNamesTheMethodAndFixesThatWork() {
    runner.withBean(Handlers::class.java).withBean(Services::class.java).run { context ->
      val handlers = context.getBean(Handlers::class.java)
      val services = context.getBean(Services::class.java)

      assertThatIllegalStateException()
        .isThrownBy { handlers.route(body(work())).block() }
        .withMessageContainingAll("Handlers.route(Mono)", "MonoCallable", "::bodyValue")
      assertThat(handlers.route(work().flatMap(ok()::bodyValue)).block()).isNotNull()
      assertThat(handlers.route(work().flux().collectList().flatMap(ok()::bodyValue)).block())
        .isNotNull()
      assertThat(handlers.anything(work().map { ResponseEntity.ok(it) }).block()).isNotNull()
      assertThat(body(services.rows()).block()).isNotNull()
    }
  }

  @Test
  fun refusalRollsBackTheMethodsTransaction() {
    val database =
      ConnectionFactories.get("r2dbc:h2:mem:///${UUID.randomUUID()}?options=DB_CLOSE_DELAY=-1")
    val client = DatabaseClient.create(database)
    client.sql("CREATE TABLE orders (id INT)").then().block()
    val insert = client.sql("INSERT INTO orders VALUES (1)").then()

    runner
      .withUserConfiguration(Transactions::class.java)
      .withBean(R2dbcTransactionManager::class.java, { R2dbcTransactionManager(database) })
      .withBean(Orders::class.java)
      .run { context ->
        assertOutcomes(refused = listOf(body(work())), accepted = listOf(ok().bodyValue("a"))) {
          context.getBean(Orders::class.java).place(insert.then(it)).block()
        }
      }

    val rows = client.sql("SELECT id FROM orders").fetch().all()
    assertThat(rows.toIterable()).hasSize(1)
  }

  @Test
  fun beanInDependencyCycleIsChecked() =
    withHandlers(
      runner
        .withAllowCircularReferences(true)
        .withBean(InCycle::class.java)
        .withBean(Partner::class.java),
    ) { assertOutcomes(listOf(body(work())), listOf(ok().build())) { route(it).block() } }

  @Test
  fun cancellationReachesTheMethodsFuture() =
    withHandlers {
      val own = CompletableFuture<Any>()
      val result = future(own)
      await().until { own.numberOfDependents > 0 }

      result.cancel(false)

      await().until { own.isCancelled }
    }

  @Test
  fun fallbackHasNoLockToOutlast() {
    runner.withBean(Handlers::class.java).run {
      it.getBean(ReactiveLocker::class.java).acquire("k", Duration.ofHours(1)).block()

      assertThat(it.getBean(Handlers::class.java).withFallback().block()).isNotNull()
    }
  }

  @Test
  fun beanThatCannotReturnSuchResponseGetsNoAdvice() {
    runner.withBean(Services::class.java).run { context ->
      assertThat((context.getBean(Services::class.java) as Advised).advisors)
        .noneMatch { it.advice is ResponseCheck }
    }
  }

  private companion object {
    const val REFUSAL = "whose work would run after the lock is released"

    fun work(): Mono<String> = Mono.fromCallable { "done" }
  }
}
