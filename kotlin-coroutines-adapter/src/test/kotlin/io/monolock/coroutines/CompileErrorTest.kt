// SPDX-License-Identifier: Apache-2.0
package io.monolock.coroutines

import io.monolock.Lock
import io.monolock.LockOptions
import io.monolock.ReactiveLocker
import org.assertj.core.api.Assertions.assertThat
import org.jetbrains.kotlin.cli.jvm.K2JVMCompiler
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.api.condition.EnabledForJreRange
import org.junit.jupiter.api.condition.JRE
import org.junit.jupiter.api.io.TempDir
import reactor.core.publisher.Mono
import java.io.ByteArrayOutputStream
import java.io.File
import java.io.PrintStream
import java.nio.file.Path
import kotlin.io.path.createDirectories
import kotlin.io.path.writeText

/**
 * Suspending code that would lock nothing does not compile. The test uses the oldest supported
 * compiler, so it also shows that this compiler can read the current compiler's output.
 */
@Timeout(300)
@Tag("thorough")
@EnabledForJreRange(max = JRE.JAVA_21, disabledReason = "Kotlin 1.9 supports JDKs up to 21")
class CompileErrorTest {
  @TempDir
  lateinit var folder: Path

  /** Calls from a suspend function that must not silently resolve to a reactive method. */
  private val rejected =
    listOf(
      // Positional options: the lambda would be the body of a reactive method and cannot suspend.
      """locker.withLock("a", options) { work() }""",
      """locker.withLock("a", options) { lock -> work(lock) }""",
      """locker.withLock(keys, options) { work() }""",
      """locker.withLock("a", options) { listOf(1).forEach { work() } }""",
      """locker.withLock("a", options) { withContext(Dispatchers.IO) { work() } }""",
      """locker.withLock("a", options) { launch { work() } }""",
      """val done: String = locker.withLock("a", options) { work() }""",
      """locker.tryWithLock("a", options) { work() }""",
      """locker.tryWithLock(keys, options) { work() }""",
      // No options: the same applies.
      """locker.withLock("a") { work() }""",
      """locker.withLock(keys) { work() }""",
      """locker.tryWithLock("a") { work() }""",
      // A body that does not suspend must return a Mono.
      """locker.withLock("a", options) { println("no Mono") }""",
      """locker.withLock("a") { println("no Mono") }""",
      """locker.tryWithLock("a") { println("no Mono") }""",
      // These methods of ReactiveLocker take no Kotlin duration.
      """locker.acquire("a", 3.seconds)""",
      """locker.acquire(keys, 3.seconds) { fenced = true }""",
      """locker.tryAcquire("a", 3.seconds)""",
      """locker.tryWithLock("a", 3.seconds) { work() }""",
      // A Mono is not a lock.
      """locker.acquire("a", options = options)""",
      """val lock: Lock = locker.acquire("a", options)""",
      """val lock: Lock? = locker.tryAcquire("a", lockOptions(ttl = 3.seconds))""",
      """locker.acquire("a", options).releaseAndJoin()""",
      """locker.tryAcquire("a", options)?.releaseAndJoin() ?: return""",
      // The null result is reserved for a busy key.
      """suspending.tryWithLock("a") { null }""",
    )

  private val accepted =
    listOf(
      """suspending.acquire("a", 3.seconds)""",
      """suspending.acquire(keys, 3.seconds) { fenced = true }""",
      """suspending.tryAcquire("a", 3.seconds)""",
      """suspending.withLock("a", options) { work() }""",
      """suspending.withLock("a") { lock -> work(lock) }""",
      """if (suspending.tryAcquire("a", lockOptions(ttl = 3.seconds)) == null) return""",
      """suspending.acquire("a", options).releaseAndJoin()""",
      """suspending.tryWithLock("a") { work() } ?: println("busy")""",
      """suspending.mutex("a").withLock { work() }""",
      """locker.withLock("a", 3.seconds) { work() }""",
      """locker.withLock("a", options = options) { work() }""",
    )

  @Test
  fun callsThatWouldLockNothingDoNotCompile() {
    rejected.forEachIndexed { i, call -> write("Refused$i", call) }
    accepted.forEachIndexed { i, call -> write("Accepted$i", call) }

    val output = compile()

    assertThat(rejected.indices.filterNot { output.hasError("Refused$it") }.map { rejected[it] })
      .describedAs(output)
      .isEmpty()
    assertThat(accepted.indices.filter { output.hasError("Accepted$it") }.map { accepted[it] })
      .describedAs(output)
      .isEmpty()
  }

  /** Compiled separately, because the compiler omits warnings once it has found errors. */
  @Test
  fun nullCheckOnReactiveTryAcquireCausesWarning() {
    write("Trap", """if (locker.tryAcquire("a", lockOptions(ttl = 3.seconds)) == null) return""")

    assertThat(compile()).contains("Trap.kt").contains("warning:", "always 'false'")
  }

  private fun String.hasError(name: String): Boolean =
    lines().any { it.contains("$name.kt:") && it.contains("error:") }

  private fun write(
    name: String,
    call: String,
  ) {
    folder.resolve("calls").createDirectories().resolve("$name.kt").writeText(
      """
      package calls

      import io.monolock.Lock
      import io.monolock.LockOptions
      import io.monolock.ReactiveLocker
      import io.monolock.coroutines.*
      import kotlinx.coroutines.*
      import kotlin.time.Duration.Companion.seconds

      class $name {
        suspend fun work(lock: Lock? = null): String = "done, ${'$'}lock"

        suspend fun CoroutineScope.call(
          locker: ReactiveLocker, suspending: SuspendingLocker, options: LockOptions, keys: List<String>,
        ) {
          $call
        }
      }
      """.trimIndent(),
    )
  }

  /** Without JUnit, whose Kotlin metadata is too new for this compiler. */
  private val classPath =
    System
      .getProperty("java.class.path")
      .split(File.pathSeparator)
      .filterNot { "junit" in File(it).name }
      .joinToString(File.pathSeparator)

  /** Returns the compiler's output. */
  private fun compile(): String {
    val output = ByteArrayOutputStream()
    K2JVMCompiler().exec(
      PrintStream(output),
      "-no-stdlib",
      "-no-reflect",
      "-classpath",
      classPath,
      "-d",
      folder.resolve("classes").toString(),
      folder.resolve("calls").toString(),
    )
    return output.toString(Charsets.UTF_8)
  }
}
