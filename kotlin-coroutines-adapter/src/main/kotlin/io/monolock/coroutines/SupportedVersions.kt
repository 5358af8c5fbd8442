// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

/** Rejects old libraries up front; a linkage error inside a signal could leave a caller hanging. */
internal object SupportedVersions {
  // This class was removed in coroutines 1.7. The library has its version only in a resource file,
  // which must not be read here because the caller may be on a non-blocking thread.
  private val hasOldCoroutines = isPresent("kotlinx.coroutines.channels.AbstractSendChannel")

  fun verify(
    kotlin: KotlinVersion = KotlinVersion.CURRENT,
    oldCoroutines: Boolean = hasOldCoroutines,
  ) {
    check(kotlin.isAtLeast(1, 9)) {
      "Monolock needs Kotlin 1.9 or newer, but found kotlin-stdlib $kotlin. Upgrade Kotlin."
    }
    check(!oldCoroutines) {
      "Monolock needs kotlinx-coroutines 1.7 or newer, but found an older version. " +
        "Upgrade kotlinx-coroutines-core and kotlinx-coroutines-reactor."
    }
  }

  private fun isPresent(name: String): Boolean =
    runCatching { Class.forName(name, false, javaClass.classLoader) }.isSuccess
}
