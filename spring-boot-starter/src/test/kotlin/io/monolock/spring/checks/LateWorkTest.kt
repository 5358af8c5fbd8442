// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks

import io.monolock.reactor.CurrentLock
import io.monolock.spring.Locked
import kotlinx.coroutines.flow.Flow
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.context.event.EventListener
import org.springframework.http.ResponseEntity
import org.springframework.scheduling.annotation.Scheduled
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture

/** Results whose work runs after the release, and safe ones that resemble them. */
class LateWorkTest {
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

  @Test
  fun responseBodyMustNotBeLazy() {
    val refusals = Startups.refusals(Startups.runner().withBean(Reports::class.java))

    assertThat(Startups.methodsIn(refusals))
      .containsExactlyInAnyOrder("inherited", "mono", "future", "suspending")
    assertThat(refusals).contains("another bean that returns the body")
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
    @EventListener(String::class)
    open fun listener() = work.subscribe()

    @Locked(key = "a")
    open fun start() = work.subscribe()
  }

  @Test
  fun jobOrListenerMustNotSubscribeItself() {
    val refusals = Startups.refusals(Startups.runner().withBean(Jobs::class.java))

    assertThat(Startups.methodsIn(refusals))
      .containsExactlyInAnyOrder("plain", "repeated", "suspending", "listener")
    assertThat(refusals).contains("Remove subscribe()")
  }

  open class Rows {
    @Locked(key = "a")
    @Scheduled(cron = "@daily")
    open fun lockedKeys(): Flux<String> = CurrentLock.get().flatMapIterable { it.keys() }
  }

  class Downloads(
    private val rows: Rows,
  ) {
    fun download() = ResponseEntity.ok(rows.lockedKeys())
  }

  @Test
  fun returnedFluxRunsUnderLock() {
    Startups.runner().withBean(Rows::class.java).withBean(Downloads::class.java).run {
      val body = checkNotNull(it.getBean(Downloads::class.java).download().body)
      assertThat(body.toIterable()).containsExactly("a")
    }
  }
}
