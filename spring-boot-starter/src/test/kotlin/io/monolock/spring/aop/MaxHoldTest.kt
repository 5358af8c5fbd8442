// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop

import io.monolock.blocking.BlockingLocker
import io.monolock.coroutines.suspending
import io.monolock.coroutines.withLock
import io.monolock.spring.Instances
import io.monolock.spring.aop.LostLockTest.Databases
import io.monolock.spring.aop.LostLockTest.Form
import io.monolock.spring.aop.LostLockTest.Orders
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.single
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterAll
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.TestInstance
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.EnumSource
import org.springframework.beans.factory.getBean
import reactor.core.publisher.Mono
import reactor.core.scheduler.Schedulers
import java.time.Duration

/** Which first leases a default `maxHold` below the TTL shortens. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MaxHoldTest {
  private val instances = Instances()
  private val application =
    instances.start(
      { it.register(Databases::class.java, Orders::class.java) },
      "monolock.ttl=2h",
      "monolock.max-hold=1h",
    )
  private val blocking = application.getBean<BlockingLocker>()
  private val locker = blocking.reactive().suspending()

  @AfterAll
  fun stop() = instances.close()

  private fun lease() =
    when (instances.redis.commandAsLong("PTTL", "a")) {
      in 1..Duration.ofHours(1).toMillis() -> "shortened"
      in 1..Duration.ofHours(2).toMillis() -> "whole"
      else -> "missing"
    }

  @ParameterizedTest
  @EnumSource
  fun lockedMethodHasShortenedLease(form: Form) {
    val work = Mono.fromCallable(::lease).subscribeOn(Schedulers.boundedElastic())

    assertThat(form.call(application.getBean(), work)).isEqualTo("shortened")
  }

  @Test
  fun everyAdapterThatRefreshesHasShortenedLease() =
    runBlocking<Unit> {
      val leases =
        listOf(
          locker.withLock("a") { lease() },
          locker.tryWithLock("a") { lease() },
          locker.mutex("a").withLock { lease() },
          locker.mutex("a").tryWithLock { lease() },
          flow { emit(lease()) }.withLock(locker, "a").single(),
          blocking.acquire("a").use { lease() },
        )

      assertThat(leases).containsOnly("shortened")
    }

  @Test
  fun manuallyManagedLockHasWholeLease() {
    val lock = locker.reactive.acquire("a").block()!!

    assertThat(lease()).isEqualTo("whole")
    lock.release().block()
  }
}
