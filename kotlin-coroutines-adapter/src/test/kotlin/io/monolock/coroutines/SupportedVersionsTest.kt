// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import kotlin.test.assertFailsWith

class SupportedVersionsTest {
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
