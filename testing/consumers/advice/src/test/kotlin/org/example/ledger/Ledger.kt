// SPDX-License-Identifier: Apache-2.0
package org.example.ledger

import io.monolock.spring.Locked
import jakarta.persistence.EntityManager
import kotlinx.coroutines.reactor.awaitSingle
import org.springframework.r2dbc.core.DatabaseClient
import org.springframework.stereotype.Service
import org.springframework.transaction.annotation.Transactional
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.util.concurrent.CompletableFuture

/** Writes a row and then runs the work, in a JPA or R2DBC transaction. */
@Service
open class Ledger(
  private val entities: EntityManager,
  private val database: DatabaseClient,
) : Operations {
  @Locked(keys = ["#p0"])
  @Transactional("jpa")
  override fun plain(
    id: String,
    work: () -> String,
  ): String = persist(id, work)

  @Locked(keys = ["#p0"])
  @Transactional("r2dbc")
  override fun mono(
    id: String,
    work: () -> String,
  ): Mono<String> = insert(id, work)

  @Locked(keys = ["#p0"])
  @Transactional("r2dbc")
  override fun flux(
    id: String,
    work: () -> String,
  ): Flux<String> = insert(id, work).flux()

  @Locked(keys = ["#p0"])
  @Transactional("jpa")
  override fun future(
    id: String,
    work: () -> String,
  ): CompletableFuture<String> = CompletableFuture.completedFuture(persist(id, work))

  @Locked(keys = ["#p0"])
  @Transactional("r2dbc")
  override suspend fun suspending(
    id: String,
    work: () -> String,
  ): String = insert(id, work).awaitSingle()

  open fun contains(id: String) = entities.find(Booking::class.java, id) != null

  private fun persist(
    id: String,
    work: () -> String,
  ): String {
    entities.persist(Booking(id))
    entities.flush()
    return work()
  }

  private fun insert(
    id: String,
    work: () -> String,
  ): Mono<String> =
    database
      .sql(
        "INSERT INTO booking (id) VALUES (:id)",
      ).bind("id", id)
      .then()
      .then(Mono.fromSupplier(work))
}
