// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import jakarta.validation.constraints.Size
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture

/** One operation in each kind of method. */
interface Operations {
  fun plain(
    @Size(min = 2) id: String,
    work: () -> String,
  ): String

  fun mono(
    @Size(min = 2) id: String,
    work: () -> String,
  ): Mono<String>

  fun flux(
    @Size(min = 2) id: String,
    work: () -> String,
  ): Flux<String>

  fun future(
    @Size(min = 2) id: String,
    work: () -> String,
  ): CompletableFuture<String>

  suspend fun suspending(
    @Size(min = 2) id: String,
    work: () -> String,
  ): String
}
