// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.LockObserver
import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.spring.Locked
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatIllegalArgumentException
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.extension.ExtendWith
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.NullAndEmptySource
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.boot.test.system.CapturedOutput
import org.springframework.boot.test.system.OutputCaptureExtension
import org.springframework.core.OverridingClassLoader
import reactor.core.publisher.Mono
import java.io.InputStream
import java.time.Duration
import java.util.concurrent.CopyOnWriteArrayList

/** An override takes one lock with one key, whichever declaration the caller uses. */
@ExtendWith(OutputCaptureExtension::class)
class GenericOverrideTest(
  private val output: CapturedOutput,
) {
  private val acquired = CopyOnWriteArrayList<String>()
  private val observer =
    object : LockObserver {
      override fun acquired(
        id: Long,
        keys: Set<String>,
        waited: Duration,
        attempts: Int,
      ) {
        acquired += keys
      }
    }

  @JvmInline value class OrderId(
    val text: String,
  )

  @JvmInline value class Serial(
    val number: Long,
  )

  interface UseCase<I, O> {
    fun execute(id: I): O
  }

  interface LockedCase<I, O> {
    @Locked(keys = ["#id"])
    fun execute(id: I): O
  }

  open class ByValue : UseCase<OrderId, String> {
    @Locked(keys = ["#id"])
    override fun execute(id: OrderId) = id.text
  }

  open class ByProperty : UseCase<OrderId, String> {
    @Locked(keys = ["#p0.text"])
    override fun execute(id: OrderId) = id.text
  }

  open class Subclass : ByValue() {
    override fun execute(id: OrderId) = id.text
  }

  open class Implementation {
    @Locked(keys = ["#p0"])
    open fun execute(id: OrderId) = id.text
  }

  open class Inherited :
    Implementation(),
    UseCase<OrderId, String>

  interface WithDefault : UseCase<OrderId, String> {
    @Locked(keys = ["#p0"])
    override fun execute(id: OrderId) = id.text
  }

  open class Defaulted : WithDefault

  open class Overloaded : UseCase<OrderId, String> {
    @Locked(keys = ["#id"])
    override fun execute(id: OrderId) = id.text

    @Locked(key = "overload")
    open fun execute(id: Serial) = "overload"
  }

  @ParameterizedTest
  @ValueSource(
    classes = [
      ByValue::class, ByProperty::class, Subclass::class,
      Inherited::class, Defaulted::class, Overloaded::class,
    ],
  )
  fun genericCallWithValueClassIsLocked(type: Class<*>) {
    for (classProxy in listOf(true, false)) {
      withBean<UseCase<OrderId, String>>(type, classProxy) {
        assertLocks("a") { it.execute(OrderId("a")) }
      }
    }
  }

  @Test
  fun directCallHasTheSameKey() {
    withBean<ByValue> { assertLocks("a") { it.execute(OrderId("a")) } }
    withBean<ByProperty> { assertLocks("a") { it.execute(OrderId("a")) } }
    withBean<Inherited> { assertLocks("a") { it.execute(OrderId("a")) } }
    withBean<Overloaded> { assertLocks("overload") { it.execute(Serial(1)) } }
  }

  @JvmInline value class Note(
    val text: String?,
  )

  open class ByText : UseCase<Note, String> {
    @Locked(keys = ["#p0.toString()"])
    override fun execute(id: Note) = id.text.orEmpty()
  }

  @ParameterizedTest
  @NullAndEmptySource
  fun missingUnderlyingValueIsRefused(text: String?) {
    withBean<ByText> { assertRefused { it.execute(Note(text)) } }
    withBean<UseCase<Note, String>>(ByText::class.java, classProxy = false) {
      assertLocks("a") { it.execute(Note("a")) }
      assertRefused { it.execute(Note(text)) }
    }
  }

  open class Validating : UseCase<OrderId, String> {
    @Locked(keys = ["target.checked(#p0.toString())"])
    override fun execute(id: OrderId) = id.text

    open fun checked(text: String) = text.also { require(it.length > 1) }
  }

  @Test
  fun valueThatTheExpressionRejectsIsRefused() =
    withBean<Validating> {
      assertLocks("ab") { it.execute(OrderId("ab")) }
      assertRefused { it.execute(OrderId("a")) }
    }

  @JvmInline value class Batch(
    val ids: List<String>,
  )

  open class ByBatch : LockedCase<Batch, String> {
    override fun execute(id: Batch) = id.ids.single()
  }

  open class ByOptionalText : UseCase<Note, String> {
    @Locked(keys = ["#p0.text ?: 'none'"])
    override fun execute(id: Note) = id.text ?: "none"
  }

  @Test
  fun expressionGetsTheFormThatFitsIt() {
    withBean<ByBatch> { assertLocks("a") { it.execute(Batch(listOf("a"))) } }
    withBean<ByOptionalText> { assertLocks("none") { it.execute(Note(null)) } }
  }

  open class PlainOverload : LockedCase<OrderId, String> {
    override fun execute(id: OrderId) = id.text

    @Locked(key = "overload")
    open fun execute(id: String) = id
  }

  @Test
  fun annotationOfAnOverloadIsNotUsed() =
    withBean<LockedCase<OrderId, String>>(PlainOverload::class.java, classProxy = false) {
      assertLocks("a") { it.execute(OrderId("a")) }
    }

  interface Transfer<A, B> {
    fun execute(
      amount: Long,
      from: A,
      to: B,
    ): String
  }

  open class Mixed : Transfer<Serial, OrderId?> {
    @Locked(keys = ["(#to ?: 'none') + #from"])
    override fun execute(
      amount: Long,
      from: Serial,
      to: OrderId?,
    ) = (to?.text ?: "none") + from.number
  }

  @Test
  fun nullableAndPrimitiveValuesHaveTheSameKey() {
    withBean<Mixed> { assertLocks("a7") { it.execute(1, Serial(7), OrderId("a")) } }
    withBean<Transfer<Serial, OrderId?>>(Mixed::class.java) {
      assertLocks("a7") { it.execute(1, Serial(7), OrderId("a")) }
      assertLocks("none7") { it.execute(1, Serial(7), null) }
    }
  }

  open class ToResult : UseCase<String, Result<String>> {
    @Locked(keys = ["#id"])
    override fun execute(id: String) = Result.success(id)
  }

  @Test
  fun overrideThatReturnsResultIsLocked() {
    withBean<ToResult> { assertLocks("a") { it.execute("a").getOrThrow() } }
    withBean<UseCase<String, Result<String>>>(ToResult::class.java) {
      assertLocks("a") { it.execute("a").getOrThrow() }
    }
  }

  abstract class Base<I> {
    @Locked(keys = ["#p0.toString()"])
    abstract fun execute(id: I): String

    @Locked(keys = ["#p0"])
    abstract suspend fun await(id: I): String
  }

  open class ValueHeir : Base<OrderId>() {
    override fun execute(id: OrderId) = id.toString()

    override suspend fun await(id: OrderId) = id.text
  }

  open class LongHeir : Base<Long>() {
    override fun execute(id: Long) = id.toString()

    override suspend fun await(id: Long) = id.toString()
  }

  @Test
  fun overrideInheritsTheKeyOfTheGenericDeclaration() {
    withBean<Base<OrderId>>(ValueHeir::class.java) {
      assertLocks("OrderId(text=a)") { it.execute(OrderId("a")) }
      assertLocks("a") { it.await(OrderId("a")) }
    }
    withBean<ValueHeir> {
      assertLocks("OrderId(text=a)") { it.execute(OrderId("a")) }
      assertLocks("a") { it.await(OrderId("a")) }
    }
    withBean<LongHeir> {
      assertLocks("7") { it.execute(7) }
      assertLocks("7") { it.await(7) }
    }
  }

  open class ToMono : LockedCase<OrderId, Mono<String>> {
    override fun execute(id: OrderId) = Mono.just(id.text)
  }

  @Test
  fun resultTypeComesFromTheOverride() {
    withBean<ToMono> { assertLocks("a") { it.execute(OrderId("a")).block() } }
    withBean<LockedCase<OrderId, Mono<String>>>(ToMono::class.java) {
      assertLocks("a") { it.execute(OrderId("a")).block() }
    }
  }

  interface SuspendCase<I> {
    suspend fun execute(id: I): String
  }

  open class Suspending : SuspendCase<OrderId> {
    @Locked(keys = ["#id"])
    override suspend fun execute(id: OrderId) = id.text
  }

  @Test
  fun suspendOverrideIsLocked() {
    withBean<Suspending> { assertLocks("a") { it.execute(OrderId("a")) } }
    withBean<SuspendCase<OrderId>>(Suspending::class.java, classProxy = false) {
      assertLocks("a") { it.execute(OrderId("a")) }
    }
  }

  interface Counter<O> {
    fun count(id: String): O

    fun count(id: Int) = "default"
  }

  open class LockedOverload : Counter<Long> {
    override fun count(id: String) = 1L

    @Locked(keys = ["#id"])
    open fun count(id: OrderId) = id.text
  }

  @Test
  fun unlockedOverloadsCauseNoWarning() =
    withBean<LockedOverload> { assertLocks("a") { it.count(OrderId("a")) } }

  open class FinalOverride : LockedCase<OrderId, String> {
    final override fun execute(id: OrderId) = id.text
  }

  @Test
  fun finalOverrideIsRefusedOnlyIfCallersCanReachIt() {
    withBean<LockedCase<OrderId, String>>(FinalOverride::class.java, classProxy = false) {
      assertLocks("a") { it.execute(OrderId("a")) }
    }
    runner(FinalOverride::class.java, classProxy = true).run {
      assertThat(it.startupFailure).hasMessageContainingAll("FinalOverride.execute(", "overridable")
    }
  }

  @Test
  fun unreadableClassFileIsRefused() {
    val loader =
      object : OverridingClassLoader(javaClass.classLoader) {
        override fun isEligibleForOverriding(name: String) =
          name.startsWith(GenericOverrideTest::class.java.name)

        override fun getResourceAsStream(name: String): InputStream? =
          if ("ValueHeir" in name) null else super.getResourceAsStream(name)
      }
    runner(loader.loadClass(ValueHeir::class.java.name), classProxy = true)
      .withClassLoader(loader)
      .run {
        assertThat(it.startupFailure).hasMessageContainingAll("ValueHeir.execute(", "use withLock")
      }
  }

  /** Every fixture returns the key that it expects. */
  private fun assertLocks(
    key: String,
    call: suspend () -> String?,
  ) {
    acquired.clear()
    assertThat(runBlocking { call() }).isEqualTo(key)
    assertThat(acquired).containsExactly(key)
    assertThat(output.all).doesNotContain(WARNING)
  }

  private fun assertRefused(call: () -> String) {
    assertThatIllegalArgumentException()
      .isThrownBy { call() }
      .withMessageContaining("failed to produce a key")
  }

  private inline fun <reified T> withBean(
    type: Class<*> = T::class.java,
    classProxy: Boolean = true,
    noinline test: (T) -> Unit,
  ) {
    runner(type, classProxy).run { test(it.getBean("subject") as T) }
  }

  private fun runner(
    type: Class<*>,
    classProxy: Boolean,
  ): ApplicationContextRunner {
    val locker = ReactiveLocker.builder(InMemoryLockStore.create()).observer(observer).build()
    return contextRunner(classProxy, locker).withBean("subject", type)
  }

  private companion object {
    const val WARNING = "without the lock"
  }
}
