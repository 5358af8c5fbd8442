// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import kotlin.coroutines.Continuation
import kotlin.coroutines.intrinsics.suspendCoroutineUninterceptedOrReturn
import kotlin.test.assertFailsWith

class CompatibilityTest {
  @Test
  @Suppress("DEPRECATION")
  fun deprecatedExtensionsAcquireLocks() =
    runLockTest { env ->
      val locker = env.locker.reactive
      val locks =
        listOf(
          locker.acquire("a", TTL) { metadata = "1" },
          locker.acquire(listOf("b"), TTL) { metadata = "2" },
          locker.tryAcquire("c", TTL) { metadata = "3" },
          locker.tryAcquire(listOf("d"), TTL) { metadata = "4" },
        )

      assertThat(locks.map { it?.metadata() }).containsExactly("1", "2", "3", "4")
      assertThat(locker.tryAcquire("a", TTL)).isNull()
      assertThat(locker.tryAcquire(listOf("b"), TTL)).isNull()
    }

  @Test
  fun hiddenExtensionsRemainBinaryCompatible() =
    runLockTest { env ->
      val keysByType = mapOf(String::class.java to "a", Collection::class.java to listOf("a"))
      for (name in listOf("acquire", "tryAcquire")) {
        for ((type, keys) in keysByType) {
          val method =
            Class.forName("io.monolock.coroutines.AcquireKt").getMethod(
              name,
              ReactiveLocker::class.java,
              type,
              LockOptions::class.java,
              Continuation::class.java,
            )

          val lock =
            suspendCoroutineUninterceptedOrReturn<Lock> {
              method.invoke(null, env.locker.reactive, keys, options(), it)
            }

          assertThat(lock.releaseAndJoin()).isTrue()
        }
      }
    }

  @Test
  fun unsupportedVersionErrorNamesRequiredVersion() {
    val kotlin =
      assertFailsWith<IllegalStateException> { SupportedVersions.verify(KotlinVersion(1, 8, 21)) }
    val coroutines =
      assertFailsWith<IllegalStateException> { SupportedVersions.verify(oldCoroutines = true) }

    assertThat(kotlin).hasMessageContainingAll("Kotlin 1.9 or newer", "1.8.21")
    assertThat(coroutines).hasMessageContaining("kotlinx-coroutines 1.7 or newer")
  }
}
