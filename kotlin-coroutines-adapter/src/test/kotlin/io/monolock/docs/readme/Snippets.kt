// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs.readme

import io.monolock.ReactiveLocker
import io.monolock.coroutines.suspending
import io.monolock.coroutines.test.virtualLocker
import kotlinx.coroutines.test.runTest
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import kotlin.time.Duration.Companion.seconds

/** Runs the README's example outside the adapter's package, where it needs its imports. */
class Snippets {
  @Test
  fun exampleUsesTheLockerOfTheJavaExample() =
    runTest {
      val locker: ReactiveLocker = virtualLocker()

      fun render(key: String) = locker.activity().count { key in it.keys() }

      val invoice = locker.suspending().withLock("order:42", 10.seconds) { render("order:42") }

      assertThat(invoice).isOne()
    }
}
