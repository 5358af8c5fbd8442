// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.spring.Instances
import io.monolock.spring.Locked
import io.r2dbc.spi.ConnectionFactories
import kotlinx.coroutines.flow.Flow
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import org.springframework.context.annotation.Bean
import org.springframework.context.annotation.Lazy
import org.springframework.context.annotation.Scope
import org.springframework.http.ResponseEntity
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.scheduling.annotation.Scheduled
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Transactional
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture
import java.util.concurrent.TimeUnit

/** Declarations that start with a warning, and safe ones that resemble them. */
@ExtendWith(OutputCaptureExtension::class)
class UnsafeDeclarationsTest {
  @EnableTransactionManagement
  open class Database {
    @Bean
    open fun manager() =
      object : R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///shop")) {}
  }

  open class Payments {
    @Locked(key = "a")
    @Transactional
    open fun mono(): Mono<ResponseEntity<Flux<Int>>> = Mono.empty()

    @Locked(key = "a")
    @Transactional
    open suspend fun suspending(): ResponseEntity<Flow<Int>> = ResponseEntity.ok().build()

    @Locked(key = "a")
    @Transactional
    open fun flux(): Flux<Int> = Flux.empty()

    @Locked(key = "a")
    open fun withoutTransaction(): Mono<Int> = Mono.empty()
  }

  open class Exports<T : Any> {
    @Locked(key = "a")
    open fun inherited(): Mono<ResponseEntity<T>> = Mono.empty()
  }

  open class Reports : Exports<Flux<String>>() {
    @Locked(key = "a")
    open fun mono(): Mono<ResponseEntity<Mono<String>>> = Mono.empty()

    @Locked(key = "a")
    open fun future(): CompletableFuture<ResponseEntity<Flux<String>>> = CompletableFuture()

    @Locked(key = "a")
    open suspend fun suspending(): ResponseEntity<Flow<String>> = ResponseEntity.ok().build()

    @Locked(key = "a")
    open fun list(): Mono<ResponseEntity<List<String>>> = Mono.empty()

    @Locked(key = "a")
    open fun unknown(): Mono<ResponseEntity<*>> = Mono.empty()

    @Locked(key = "a")
    open suspend fun plain(): ResponseEntity<String> = ResponseEntity.ok().build()

    @Locked(key = "a")
    open suspend fun nothing() {}

    @Locked(key = "a")
    open fun rows(): Flux<String> = Flux.empty()
  }

  private val instances = Instances()

  @AfterEach
  fun stop() = instances.close()

  private fun CapturedOutput.warnedMethods(): List<String> =
    all
      .lines()
      .filter {
        "WARN" in it
      }.mapNotNull { Regex("""@Locked on \S+\.(\w+)\(""").find(it)?.groupValues?.get(1) }

  @Test
  fun responseBodyMustNotBeLazy(output: CapturedOutput) {
    instances.start({ it.register(Reports::class.java) })

    assertThat(
      output.warnedMethods(),
    ).containsExactlyInAnyOrder("inherited", "mono", "future", "suspending")
    assertThat(output.all).contains("streamed-response")
  }

  open class Jobs {
    private val work = Mono.just(1)

    @Locked(key = "a")
    @Scheduled(cron = "@daily")
    open fun plain() = work.subscribe()

    @Locked(key = "a")
    @Scheduled(cron = "@daily")
    @Scheduled(cron = "@hourly")
    open fun repeated() = work.subscribe()

    @Locked(key = "a")
    @Scheduled(cron = "@daily")
    open suspend fun suspending() = work.subscribe()

    @Locked(key = "a")
    @Scheduled(cron = "@daily")
    open fun returning() = work

    @Locked(key = "a")
    open fun start() = work.subscribe()
  }

  @Test
  fun scheduledJobMustNotSubscribeItself(output: CapturedOutput) {
    instances.start({ it.register(Jobs::class.java) })

    assertThat(output.warnedMethods()).containsExactlyInAnyOrder("plain", "repeated", "suspending")
    assertThat(output.all).contains("subscribing-job", "Remove subscribe()")
  }

  @Lazy
  open class LazyPayments : Payments() {
    @Locked(key = "#{@missing.key}")
    open fun invalid() {}
  }

  @Scope("prototype")
  open class PrototypePayments : Payments()

  @ParameterizedTest
  @ValueSource(classes = [Payments::class, LazyPayments::class, PrototypePayments::class])
  fun wholeClassIsReportedOnceByItsFirstCall(
    type: Class<out Payments>,
    output: CapturedOutput,
  ) {
    val application = instances.start({ it.register(Database::class.java, type) })

    for (call in listOf(Payments::withoutTransaction, Payments::mono)) {
      call(application.getBean(type)).block()

      assertThat(output.warnedMethods()).containsExactlyInAnyOrder("mono", "suspending")
    }
  }

  @Lazy
  open class LazyDatabase {
    @Bean
    @Lazy
    open fun manager() = Database().manager()
  }

  /** Waits for a call on another thread while Spring holds its lock for creating singletons. */
  @Lazy
  @EnableTransactionManagement
  class WarmUp(
    payments: Payments,
  ) {
    init {
      CompletableFuture.runAsync { payments.withoutTransaction().block() }.get(1, TimeUnit.MINUTES)
    }
  }

  @Test
  fun callDuringBeanCreationCreatesNoBeanForOtherMethods(output: CapturedOutput) {
    val application =
      instances.start({
        it.register(LazyDatabase::class.java, LazyPayments::class.java, WarmUp::class.java)
      })

    application.getBean(WarmUp::class.java)
    assertThat(application.beanFactory.containsSingleton("manager")).isFalse()

    application.getBean(Payments::class.java).withoutTransaction().block()
    assertThat(output.warnedMethods()).containsExactlyInAnyOrder("mono", "suspending")
  }
}
