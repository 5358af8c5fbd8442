// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction

import io.monolock.LockLostException
import io.monolock.ReactiveLocker
import io.monolock.coroutines.HeldLock
import io.monolock.coroutines.lockOptions
import io.monolock.coroutines.suspending
import io.monolock.spring.Locked
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import kotlinx.coroutines.reactor.awaitSingleOrNull
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.BeforeEach
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.springframework.jdbc.datasource.DriverManagerDataSource
import org.springframework.jdbc.support.JdbcTransactionManager
import org.springframework.transaction.annotation.Transactional
import org.springframework.transaction.reactive.executeAndAwait
import org.springframework.transaction.support.TransactionTemplate
import java.time.Duration

/** A suspend function's lock belongs to the R2DBC transaction of its caller. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SuspendCallerTransactionTest {
  open class Accounts {
    @Locked(key = "a")
    @Transactional
    open suspend fun pay(work: suspend () -> Unit) = work()

    @Locked(key = "a")
    open suspend fun lock() = Unit

    @Locked(key = "a", holdUntilCommit = [false])
    open suspend fun lockSomethingElse() = Unit

    @Transactional
    open suspend fun inTransaction(work: suspend () -> Unit) = work()
  }

  private val bank = R2dbcBank()
  private val application = bank.startInstance(Accounts::class.java)
  private val accounts = application.getBean(Accounts::class.java)
  private val locker = application.getBean(ReactiveLocker::class.java).suspending()

  private suspend fun deposit() {
    bank.deposit().awaitSingleOrNull()
  }

  @BeforeEach
  fun reset() = bank.reset()

  @AfterAll
  fun stop() = bank.instances.close()

  @Test
  fun lockIsHeldUntilCallerCommits() {
    runBlocking {
      accounts.inTransaction {
        accounts.pay { deposit() }
        assertThat(withContext(Dispatchers.IO) { bank.instances.isLocked("a") }).isTrue()
      }
    }

    assertThat(bank.balance()).isOne()
  }

  @Test
  fun concurrentAndNestedCallsShareLockAndLoseNoUpdates() {
    runBlocking {
      bank.operator.executeAndAwait {
        coroutineScope { repeat(10) { launch { accounts.pay { accounts.pay { deposit() } } } } }
      }
    }

    assertThat(bank.balance()).isEqualTo(10)
  }

  @Test
  fun directLockThatEndsFirstPreventsCommitUnlessItOptsOut() {
    assertThatThrownBy {
      runBlocking {
        accounts.inTransaction {
          locker.withLock(
            "a",
          ) { deposit() }
        }
      }
    }.hasMessageContaining("cannot commit")
    val apart = lockOptions(from = locker.reactive.defaults()) { holdUntilCommit = false }
    runBlocking { accounts.inTransaction { locker.withLock("a", apart) { deposit() } } }

    assertThat(bank.balance()).isOne()
  }

  @Test
  fun runBlockingBelongsToTheTransactionOfItsThread() {
    val template =
      TransactionTemplate(JdbcTransactionManager(DriverManagerDataSource("jdbc:h2:mem:")))

    assertThatThrownBy { template.execute { runBlocking { locker.withLock("a") {} } } }
      .hasMessageContaining("cannot commit")
    assertThatThrownBy { template.execute { runBlocking { accounts.lock() } } }
      .hasMessageContaining("cannot commit")
    template.execute { runBlocking { accounts.lockSomethingElse() } }
  }

  @Test
  fun lossCaughtByCallerVetoesCommit() {
    val losesItsLock: suspend () -> Unit = {
      deposit()
      withContext(Dispatchers.IO) { bank.instances.redis.command("DEL", "a") }
      HeldLock
        .require("a")
        .extend(Duration.ofMinutes(1))
        .onErrorComplete()
        .awaitSingleOrNull()
      awaitCancellation()
    }

    assertThatThrownBy {
      runBlocking { accounts.inTransaction { runCatching { accounts.pay(losesItsLock) } } }
    }.isInstanceOf(LockLostException::class.java)
    assertThat(bank.balance()).isZero()
  }
}
