// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.ReactiveLocker
import io.monolock.memory.InMemoryLockStore
import io.monolock.spring.Locked
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Assumptions.assumeFalse
import org.junit.jupiter.api.Assumptions.assumeTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.CsvSource
import org.springframework.core.SpringVersion
import reactor.core.scheduler.Schedulers
import java.lang.module.ModuleDescriptor.Version

/** Suspend functions may return a value class if Spring unboxes it. */
class ValueClassResultTest {
  private val springUnboxes = Version.parse(SpringVersion.getVersion()) >= Version.parse("7.0.10")

  // Without a thread switch or a delay, the result arrives before the caller suspends.
  private val locker =
    ReactiveLocker.builder(InMemoryLockStore.create()).publishOn(Schedulers.immediate()).build()
  private val runner = contextRunner(classProxy = true, locker).withBean(LockedEcho::class.java)

  @JvmInline value class Price(
    val cents: Long,
  )

  @JvmInline value class Name(
    val text: String,
  )

  interface Echo {
    suspend fun price(millis: Long): Price

    suspend fun name(millis: Long): Name

    suspend fun nameOrNull(
      millis: Long,
      text: String?,
    ): Name?

    suspend fun result(
      millis: Long,
      body: () -> String?,
    ): Result<String?>
  }

  open class LockedEcho : Echo {
    @Locked(key = "k")
    override suspend fun price(millis: Long) = Price(7).also { delay(millis) }

    @Locked(key = "k")
    override suspend fun name(millis: Long) = Name("a").also { delay(millis) }

    @Locked(key = "k", onBusy = Locked.OnBusy.SKIP)
    override suspend fun nameOrNull(
      millis: Long,
      text: String?,
    ) = text?.let(::Name).also { delay(millis) }

    @Locked(key = "k")
    override suspend fun result(
      millis: Long,
      body: () -> String?,
    ) = runCatching(body).also { delay(millis) }
  }

  @ParameterizedTest
  @CsvSource("0, true", "0, false", "20, true", "20, false")
  fun callerReceivesTheValue(
    millis: Long,
    classProxy: Boolean,
  ) = withEcho(classProxy) {
    assertThat(it.price(millis).cents).isEqualTo(7)
    assertThat(it.name(millis).text).isEqualTo("a")
    assertThat(it.nameOrNull(millis, "a")?.text).isEqualTo("a")
    assertThat(it.nameOrNull(millis, null)).isNull()
  }

  @ParameterizedTest
  @CsvSource("0, true", "0, false", "20, true", "20, false")
  fun callerReceivesSuccessAndFailure(
    millis: Long,
    classProxy: Boolean,
  ) = withEcho(classProxy) {
    val failure = IllegalStateException("declined")
    assertThat(it.result(millis) { "a" }.getOrThrow()).isEqualTo("a")
    assertThat(it.result(millis) { null }.getOrThrow()).isNull()
    assertThat(it.result(millis) { throw failure }.exceptionOrNull()).isSameAs(failure)
  }

  @Test
  fun skippedCallReturnsNull() =
    withEcho(classProxy = true) {
      val rival = checkNotNull(locker.acquire("k").block())
      assertThat(it.nameOrNull(0, "a")).isNull()
      rival.release().block()
    }

  interface AnyResult<O> {
    suspend fun execute(id: String): O
  }

  open class OverridesAnyResult : AnyResult<Result<String>> {
    @Locked(key = "k")
    override suspend fun execute(id: String) = Result.success(id)
  }

  @Test
  fun overrideOfGenericResultNeedsAnInterfaceProxy() {
    assumeSpringUnboxes()
    val application = runner.withBean(OverridesAnyResult::class.java)
    application.run { assertThat(it.startupFailure).rootCause().hasMessageContaining("Result<T>") }
    application.withPropertyValues("spring.aop.proxy-target-class=false").run {
      val result = runBlocking { it.getBean(AnyResult::class.java).execute("a") }
      assertThat(result).isEqualTo(Result.success("a"))
    }
  }

  interface NamedResult<I, O> {
    suspend fun execute(id: I): Result<O>
  }

  open class OverridesNamedResult : NamedResult<Long, Long> {
    @Locked(key = "k")
    override suspend fun execute(id: Long) = Result.success(id).also { delay(id) }
  }

  @Test
  fun genericFunctionMayDeclareResult() {
    assumeSpringUnboxes()

    suspend fun <I> call(
      case: NamedResult<I, I>,
      id: I,
    ) = case.execute(id).getOrThrow()
    runner.withBean(OverridesNamedResult::class.java).run {
      val bean = it.getBean(OverridesNamedResult::class.java)
      for (millis in listOf(0L, 20L)) {
        assertThat(runBlocking { bean.execute(millis).getOrThrow() }).isEqualTo(millis)
        assertThat(runBlocking { call(bean, millis) }).isEqualTo(millis)
      }
    }
  }

  @Test
  fun olderSpringFailsAtStartupAndNamesTheUpgrade() {
    assumeFalse(springUnboxes, "Spring 7.0.10 and later unbox the result, so it is accepted")
    runner.run {
      assertThat(it.startupFailure)
        .rootCause()
        .hasMessageContainingAll("a value class", "Spring Framework 7.0.10", "underlying value")
    }
  }

  private fun assumeSpringUnboxes() =
    assumeTrue(springUnboxes, "Spring before 7.0.10 does not unbox the result, so it is refused")

  private fun withEcho(
    classProxy: Boolean,
    test: suspend (Echo) -> Unit,
  ) {
    assumeSpringUnboxes()
    runner.withPropertyValues("spring.aop.proxy-target-class=$classProxy").run {
      runBlocking { test(it.getBean(Echo::class.java)) }
    }
  }
}
