// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.micrometer.core.annotation.Counted
import io.micrometer.observation.annotation.Observed
import io.monolock.spring.Locked
import org.springframework.cache.annotation.Cacheable
import org.springframework.retry.annotation.Backoff
import org.springframework.retry.annotation.Retryable
import org.springframework.security.access.prepost.PreAuthorize
import org.springframework.stereotype.Service
import org.springframework.validation.annotation.Validated
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture

@Service
@Validated
@PreAuthorize("hasRole('CLERK')")
@Observed(name = "catalog")
@Cacheable("catalog", key = "#p0")
@Retryable(retryFor = [ConcurrentModificationException::class], backoff = Backoff(1))
open class Catalog : Operations {
  @Locked(keys = ["#p0"])
  @Counted("lookups")
  override fun plain(
    id: String,
    work: () -> String,
  ): String = work()

  @Locked(keys = ["#p0"])
  @Counted("lookups")
  override fun mono(
    id: String,
    work: () -> String,
  ): Mono<String> = Mono.just(work())

  @Locked(keys = ["#p0"])
  @Counted("lookups")
  override fun flux(
    id: String,
    work: () -> String,
  ): Flux<String> = Flux.just(work())

  @Locked(keys = ["#p0"])
  @Counted("lookups")
  override fun future(
    id: String,
    work: () -> String,
  ): CompletableFuture<String> = CompletableFuture.completedFuture(work())

  @Locked(keys = ["#p0"])
  @Counted("lookups")
  override suspend fun suspending(
    id: String,
    work: () -> String,
  ): String = work()
}
