// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks

import io.mockk.mockk
import io.mockk.spyk
import io.monolock.spring.Locked
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.mockito.Mockito

class TestDoublesTest {
  open class CallsItself {
    open fun trigger() = work()

    @Locked(key = "k")
    open fun work() = Unit
  }

  private fun refusalsOf(bean: CallsItself): List<String> =
    listOf(
      Startups.runner().withBean(CallsItself::class.java, { bean }),
      Startups.runner().withInitializer { it.beanFactory.registerSingleton("bean", bean) },
    ).map(Startups::refusals)

  @Test
  fun realBeanIsRefused() {
    assertThat(refusalsOf(CallsItself())).allMatch { "without the lock" in it }
  }

  @Test
  fun mocksAndSpiesStart() {
    val doubles =
      listOf(
        Mockito.mock(CallsItself::class.java),
        Mockito.spy(CallsItself()),
        mockk<CallsItself>(),
        spyk(CallsItself()),
      )

    assertThat(doubles.flatMap(::refusalsOf)).containsOnly("")
  }
}
