// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.LockNotAcquiredException
import io.monolock.LockStoreException
import io.monolock.ReactiveLocker
import io.monolock.redis.RedisLockStore
import io.monolock.spring.Locked
import io.monolock.spring.functions.contextRunner
import io.monolock.test.RedisServer
import io.r2dbc.spi.ConnectionFactories
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.runBlocking
import org.aspectj.lang.annotation.Aspect
import org.aspectj.lang.annotation.Before
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.catchThrowable
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.core.NestedExceptionUtils
import org.springframework.jdbc.core.JdbcTemplate
import org.springframework.jdbc.datasource.DriverManagerDataSource
import org.springframework.jdbc.support.JdbcTransactionManager
import org.springframework.r2dbc.connection.R2dbcTransactionManager
import org.springframework.r2dbc.core.DatabaseClient
import org.springframework.transaction.annotation.EnableTransactionManagement
import org.springframework.transaction.annotation.Propagation
import org.springframework.transaction.annotation.Transactional
import org.springframework.transaction.reactive.TransactionalOperator
import org.springframework.transaction.support.TransactionSynchronizationManager.isActualTransactionActive
import org.springframework.transaction.support.TransactionTemplate
import reactor.core.publisher.Flux
import reactor.core.publisher.Mono
import java.time.Duration
import java.util.UUID
import java.util.concurrent.CompletableFuture
import java.util.concurrent.CompletableFuture.completedFuture

/** Which transaction a fallback gets. */
class FallbackTransactionTest {
  /** Inserts a row, and then fails if it should. */
  class Debit(
    private val jdbc: JdbcTemplate,
    private val r2dbc: DatabaseClient,
    private val fails: Boolean,
  ) {
    fun run() {
      jdbc.update(INSERT)
      check(!fails) { FAILURE }
    }

    fun mono(): Mono<Void> =
      r2dbc.sql(INSERT).then().then(Mono.fromRunnable { check(!fails) { FAILURE } })
  }

  /** The fallbacks for a busy lock have a transaction, and those for an outage inherit one. */
  open class Transfers {
    @Transactional("jdbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "plainInstead")
    open fun plain(debit: Debit) {}

    @Transactional("jdbc")
    private fun plainInstead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) = debit.run()

    private fun plainInstead(
      debit: Debit,
      e: LockStoreException,
    ) = debit.run()

    @Transactional("jdbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "futureInstead")
    open fun future(debit: Debit): CompletableFuture<Unit> = completedFuture(Unit)

    @Transactional("jdbc")
    private fun futureInstead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) = completedFuture(debit.run())

    private fun futureInstead(
      debit: Debit,
      e: LockStoreException,
    ) = completedFuture(debit.run())

    @Transactional("r2dbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "monoInstead")
    open fun mono(debit: Debit): Mono<Void> = Mono.empty()

    @Transactional("r2dbc")
    private fun monoInstead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) = debit.mono()

    private fun monoInstead(
      debit: Debit,
      e: LockStoreException,
    ) = debit.mono()

    @Transactional("r2dbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "fluxInstead")
    open fun flux(debit: Debit): Flux<Void> = Flux.empty()

    @Transactional("r2dbc")
    private fun fluxInstead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) = debit.mono().flux()

    private fun fluxInstead(
      debit: Debit,
      e: LockStoreException,
    ) = debit.mono().flux()

    @Transactional("r2dbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "suspendingInstead")
    open suspend fun suspending(debit: Debit) {}

    @Transactional("r2dbc")
    private suspend fun suspendingInstead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) {
      debit.mono().awaitSingleOrNull()
    }

    private suspend fun suspendingInstead(
      debit: Debit,
      e: LockStoreException,
    ) {
      debit.mono().awaitSingleOrNull()
    }
  }

  enum class Kind(
    val call: Transfers.(Debit) -> Unit,
  ) {
    PLAIN({ plain(it) }),
    FUTURE({ future(it).join() }),
    MONO({ mono(it).block() }),
    FLUX({ flux(it).blockLast() }),
    SUSPEND({ runBlocking { suspending(it) } }),
  }

  /** Each fallback returns whether it has a transaction. */
  @Transactional("jdbc")
  open class OnClass {
    @Locked(key = "k", waitAtMost = "0s", fallback = "unannotated")
    open fun inheriting() = false

    open fun unannotated(e: LockNotAcquiredException) = isActualTransactionActive()

    open fun unannotated(e: LockStoreException) = isActualTransactionActive()

    @Locked(key = "k", waitAtMost = "0s", fallback = "refuse")
    open fun refusing() {}

    @Transactional("jdbc", propagation = Propagation.NOT_SUPPORTED)
    @Locked(key = "k", waitAtMost = "0s", fallback = "unannotated")
    open fun optingOut() = true

    private fun refuse(e: LockNotAcquiredException): Unit = error(FAILURE)

    @Locked(key = "k", waitAtMost = "0s", fallback = "exempt")
    open fun overridden() = false

    @Transactional("jdbc", propagation = Propagation.NOT_SUPPORTED)
    private fun exempt(e: LockStoreException) = isActualTransactionActive()
  }

  @Transactional("jdbc", readOnly = true)
  open class ReadOnlyClass {
    @Transactional("jdbc")
    @Locked(key = "k", waitAtMost = "0s", fallback = "instead")
    open fun write() = true

    private fun instead(e: LockNotAcquiredException) = isActualTransactionActive()
  }

  @Transactional("r2dbc")
  open class ReactiveClass {
    @Locked(key = "k", waitAtMost = "0s", fallback = "instead")
    open fun mono(debit: Debit): Mono<Void> = Mono.empty()

    private fun instead(
      debit: Debit,
      e: LockNotAcquiredException,
    ) = debit.mono()
  }

  open class OnlyOnFallback {
    @Locked(key = "k", waitAtMost = "0s", fallback = "instead")
    open fun plain() = false

    @Locked(key = "k", waitAtMost = "0s", fallback = "instead")
    open suspend fun suspending() = false

    @Transactional("jdbc")
    private fun instead(e: LockNotAcquiredException) = isActualTransactionActive()
  }

  @Aspect
  class NeedsTransaction {
    @Before("execution(* *..*OnlyOnFallback.plain())")
    fun selectTenant() = check(isActualTransactionActive())
  }

  @EnableTransactionManagement(proxyTargetClass = true)
  class Transactions

  private val server = RedisServer.start()
  private val name = UUID.randomUUID()
  private val dataSource = DriverManagerDataSource("jdbc:h2:mem:$name;DB_CLOSE_DELAY=-1")
  private val connections = ConnectionFactories.get("r2dbc:h2:mem:///$name")
  private val jdbc = JdbcTemplate(dataSource).apply { execute("CREATE TABLE debit (amount INT)") }

  @AfterEach
  fun stop() {
    jdbc.execute("SHUTDOWN")
    server.close()
  }

  private fun <T : Any> whileBusy(
    type: Class<T>,
    test: T.() -> Unit,
  ) {
    server.command("SET", "k", "another holder", "EX", "3600")
    val locker =
      ReactiveLocker
        .builder(RedisLockStore.create(server.uri()))
        .commandTimeout(Duration.ofMinutes(1))
        .build()
    contextRunner(classProxy = true, locker)
      .withUserConfiguration(Transactions::class.java)
      .withBean("jdbc", JdbcTransactionManager::class.java, { JdbcTransactionManager(dataSource) })
      .withBean(
        "r2dbc",
        R2dbcTransactionManager::class.java,
        { R2dbcTransactionManager(connections) },
      ).withBean(NeedsTransaction::class.java)
      .withBean(type)
      .run { it.getBean(type).test() }
  }

  private fun Transfers.assertAtomic(kind: Kind) {
    val r2dbc = DatabaseClient.create(connections)

    val error = catchThrowable { kind.call(this, Debit(jdbc, r2dbc, fails = true)) }
    assertThat(NestedExceptionUtils.getMostSpecificCause(error)).hasMessage(FAILURE)
    assertThat(jdbc.update("DELETE FROM debit")).isZero()

    kind.call(this, Debit(jdbc, r2dbc, fails = false))
    assertThat(jdbc.update("DELETE FROM debit")).isOne()
  }

  @ParameterizedTest
  @EnumSource
  fun annotatedFallbackIsAtomic(kind: Kind) =
    whileBusy(Transfers::class.java) { assertAtomic(kind) }

  @ParameterizedTest
  @EnumSource
  fun outageFallbackOfTransactionalMethodIsAtomic(kind: Kind) =
    whileBusy(Transfers::class.java) {
      server.kill()

      assertAtomic(kind)
    }

  @Test
  fun fallbackGetsTheTransactionOfItsClassUnlessItDeclaresAnother() =
    whileBusy(OnClass::class.java) {
      assertThat(inheriting()).isTrue()
      assertThat(optingOut()).isFalse()
      server.kill()

      assertThat(inheriting()).isTrue()
      assertThat(overridden()).isFalse()
    }

  @Test
  fun fallbackOfReadOnlyClassCanStillWrite() =
    whileBusy(ReadOnlyClass::class.java) { assertThat(write()).isFalse() }

  @Test
  fun callerCommitsAfterCatchingTheExceptionOfAFallback() =
    whileBusy(OnClass::class.java) {
      TransactionTemplate(JdbcTransactionManager(dataSource)).execute {
        assertThat(catchThrowable { refusing() }).hasMessage(FAILURE)
        jdbc.update(INSERT)
      }

      assertThat(jdbc.update("DELETE FROM debit")).isOne()
    }

  @Test
  fun reactiveFallbackStartsTheTransactionOfItsClassOnlyWithoutACallers() =
    whileBusy(ReactiveClass::class.java) {
      val call =
        mono(
          Debit(jdbc, DatabaseClient.create(connections), fails = true),
        ).onErrorComplete()

      call.block()
      assertThat(jdbc.update("DELETE FROM debit")).isZero()

      TransactionalOperator.create(R2dbcTransactionManager(connections)).transactional(call).block()
      assertThat(jdbc.update("DELETE FROM debit")).isOne()
    }

  @Test
  fun fallbackOfMethodWithoutTransactionStartsItsOwnAroundTheAspects() =
    whileBusy(OnlyOnFallback::class.java) {
      assertThat(plain()).isTrue()
      assertThat(runBlocking { suspending() }).isTrue()
    }

  private companion object {
    const val INSERT = "INSERT INTO debit VALUES (100)"
    const val FAILURE = "the credit fails"
  }
}
