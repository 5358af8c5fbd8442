// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.LockNotAcquiredException
import io.monolock.ReactiveLocker
import io.monolock.spring.Locked
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import java.time.Duration

/** Fallbacks whose compiled signature differs from their source. */
class KotlinFallbackTest {
  @JvmInline value class Id(
    val text: String,
  )

  interface UseCase<I, O> {
    fun run(input: I): O
  }

  open class Rename : UseCase<Id, Id> {
    @Locked(key = "k", waitAtMost = "0s", fallback = "busy")
    override fun run(input: Id) = input

    internal fun busy(
      input: Id,
      e: LockNotAcquiredException,
    ) = Id("busy ${input.text}")
  }

  open class Pay : suspend (Id) -> String {
    @Locked(key = "k", waitAtMost = "0s", fallback = "busy")
    override suspend fun invoke(id: Id) = "paid"

    private suspend fun busy(
      id: Id,
      e: LockNotAcquiredException,
    ) = "busy ${id.text}".also { yield() }
  }

  abstract class Base<A, B> {
    @Locked(key = "k", waitAtMost = "0s", fallback = "busy")
    open fun run(
      a: A,
      b: B,
    ) = "ran"

    protected open fun busy(
      a: A,
      b: B,
      e: LockNotAcquiredException,
    ) = "$a $b"
  }

  open class OwnFallback : Base<Long, Id>() {
    override fun busy(
      a: Long,
      b: Id,
      e: LockNotAcquiredException,
    ) = "$a $b"
  }

  open class OwnMethod : Base<Long, Id>() {
    override fun run(
      a: Long,
      b: Id,
    ) = "ran"
  }

  open class Shapes {
    @Locked(key = "k", waitAtMost = "0s", fallback = "fail")
    open suspend fun sum() = 1

    private suspend fun fail(e: LockNotAcquiredException): Nothing =
      throw ArithmeticException("sum")

    @Locked(key = "k", waitAtMost = "0s", fallback = "refuse")
    open suspend fun count(id: Long) = 1

    private fun refuse(e: LockNotAcquiredException): Nothing = throw ArithmeticException()

    @Locked(key = "k", waitAtMost = "0s", fallback = "ignore")
    open suspend fun send() {}

    private fun ignore(e: LockNotAcquiredException) {}

    @Locked(key = "k", waitAtMost = "0s", fallback = "nothing")
    open suspend fun find(): String? = "found"

    private suspend fun nothing(e: LockNotAcquiredException) = null

    @Locked(key = "k", waitAtMost = "0s", fallback = "zero")
    open suspend fun all(ids: List<Number>): List<Number> = ids

    private suspend fun zero(
      ids: List<Number>,
      e: LockNotAcquiredException,
    ) = listOf(0)
  }

  open class Endless {
    @Locked(key = "k")
    open suspend fun serve(): Nothing = awaitCancellation()
  }

  open class NullForNonNull {
    @Locked(key = "k", fallback = "busy")
    open suspend fun pay() = "paid"

    suspend fun busy(e: LockNotAcquiredException) = null
  }

  open class SuspendingForPlain {
    @Locked(key = "k", fallback = "busy")
    open fun pay() = "paid"

    suspend fun busy(e: LockNotAcquiredException) = "busy"
  }

  @Suppress("UNCHECKED_CAST")
  private fun <T> whileBusy(
    type: Class<*>,
    classProxy: Boolean = true,
    test: suspend (T) -> Unit,
  ) {
    contextRunner(classProxy).withBean("bean", type).run {
      it.getBean(ReactiveLocker::class.java).acquire("k", Duration.ofHours(1)).block()
      runBlocking { test(it.getBean("bean") as T) }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = [true, false])
  fun valueClassesPassThroughGenericInterface(classProxy: Boolean) =
    whileBusy<UseCase<Id, Id>>(Rename::class.java, classProxy) {
      assertThat(it.run(Id("7")).text).isEqualTo("busy 7")
    }

  @Test
  fun valueClassesPassDirectly() =
    whileBusy<Rename>(Rename::class.java) { assertThat(it.run(Id("7")).text).isEqualTo("busy 7") }

  @ParameterizedTest
  @ValueSource(booleans = [true, false])
  fun suspendFunctionTypeHasFallback(classProxy: Boolean) =
    whileBusy<suspend (Id) -> String>(Pay::class.java, classProxy) {
      assertThat(it(Id("7"))).isEqualTo("busy 7")
    }

  @Test
  fun nothingUnitNullAndSubtypesAreCompatibleResults() =
    whileBusy<Shapes>(Shapes::class.java) {
      assertThatThrownBy { runBlocking { it.count(7) } }
        .isInstanceOf(ArithmeticException::class.java)
      assertThatThrownBy { runBlocking { it.sum() } }.hasMessage("sum")
      it.send()
      assertThat(it.find()).isNull()
      assertThat(it.all(listOf(7))).containsExactly(0)
    }

  @ParameterizedTest
  @ValueSource(classes = [NullForNonNull::class, SuspendingForPlain::class])
  fun incompatibleResultFailsAtStartup(type: Class<*>) {
    contextRunner(classProxy = true).withBean(type).run {
      assertThat(
        it.startupFailure,
      ).hasMessageContainingAll("incompatible", "String busy(LockNotAcquiredException)")
    }
  }

  @ParameterizedTest
  @ValueSource(classes = [OwnFallback::class, OwnMethod::class])
  fun overrideWithUnboxedParametersMatchesGenericBase(type: Class<*>) =
    whileBusy<Base<Long, Id>>(type) { assertThat(it.run(1, Id("a"))).isEqualTo("1 Id(text=a)") }

  @Test
  fun suspendFunctionThatReturnsNothingFailsAtStartup() {
    contextRunner(classProxy = true).withBean(Endless::class.java).run {
      assertThat(it.startupFailure).hasMessageContainingAll("serve", "such as Unit")
    }
  }
}
