// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.functions

import io.monolock.coroutines.HeldLock
import io.monolock.spring.Locked
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.context.annotation.EnableAspectJAutoProxy
import org.springframework.stereotype.Component
import reactor.core.publisher.Mono

/** Use cases whose generic declaration hides that they suspend or return lazy work. */
class UseCaseShapesTest {
  @JvmInline
  value class Id(
    val text: String,
  )

  class InterfaceProxies

  @EnableAspectJAutoProxy(proxyTargetClass = true)
  class ClassProxies

  @Component("transfer")
  open class Transfer : suspend (Id, Id) -> Set<String> {
    @Locked(keys = ["#p0.text", "#p1"])
    override suspend fun invoke(
      p1: Id,
      p2: Id,
    ): Set<String> {
      yield()
      return HeldLock.require(p1.text).keys()
    }
  }

  @Component("pay")
  open class Pay : suspend (Id, Body) -> Unit {
    @Locked(keys = ["#p0"], finishOnCancel = [false])
    override suspend fun invoke(
      p1: Id,
      p2: Body,
    ) = p2()
  }

  @Suppress("UNCHECKED_CAST")
  private fun <T> Shop.function(name: String) = context.getBean(name) as T

  @ParameterizedTest
  @ValueSource(classes = [InterfaceProxies::class, ClassProxies::class])
  fun callThroughSuspendFunctionTypeIsLocked(proxies: Class<*>) =
    Shop(proxies, Transfer::class.java, Pay::class.java).use { shop ->
      val transfer = shop.function<suspend (Id, Id) -> Set<String>>("transfer")
      val pay = shop.function<suspend (Id, Body) -> Unit>("pay")
      shop.test { key ->
        assertThat(transfer(Id("a"), Id("b"))).containsExactly("a", "b")
        assertThat(
          runCatching { pay(Id(key)) { error("declined") } }.exceptionOrNull(),
        ).hasMessage("declined")

        val work = SlowToStop()
        val caller = launch { pay(Id(key), work::run) }
        work.started.join()
        caller.cancelAndJoin()
        shop.assertStaysLocked(key)
        work.mayEnd.complete()
        shop.awaitFree(key)
      }
    }

  @Component("find")
  open class Find : suspend (String) -> Set<String> {
    @Locked(keys = ["#p0"])
    override suspend fun invoke(p1: String) = HeldLock.require(p1).keys()
  }

  /** A class proxy resolves this bridge for its advice, and then does not await the result. */
  @Test
  fun functionTypeWithoutValueClassIsLockedOnInterfaceProxy() =
    Shop(Find::class.java).use { shop ->
      val find = shop.function<suspend (String) -> Set<String>>("find")
      shop.test { key -> assertThat(find(key)).containsExactly(key) }
    }

  interface Query<I, O> {
    @Locked(key = "query")
    fun execute(id: I): O
  }

  open class Rows : Query<Id, Flow<String>> {
    override fun execute(id: Id) = flowOf(id.text)
  }

  @JvmInline
  value class Later(
    val work: Mono<String>,
  )

  open class Wrapped : Query<String, Later> {
    @Locked(key = "query")
    override fun execute(id: String) = Later(Mono.just(id))
  }

  @Test
  fun lazyResultBehindGenericInterfaceIsRefused() {
    contextRunner(classProxy = false)
      .withBean(Rows::class.java)
      .withBean(Wrapped::class.java)
      .run {
        assertThat(it.startupFailure)
          .hasMessageContainingAll("Rows.execute(", "Wrapped.execute(", "without the lock")
      }
  }
}
