// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs

import io.monolock.reactor.Job
import io.monolock.spring.Locked
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.springframework.scheduling.annotation.Scheduled

class SuspendJobTest {
  open class Jobs(
    private val events: Fleet.Events,
  ) {
    @Scheduled(cron = "0 0 * * * *")
    @Locked(key = "k")
    open suspend fun report() {
      delay(1)
      events.ran("run")
    }
  }

  @Test
  fun suspendFunctionRunsOncePerOccurrenceAndByHand() {
    Fleet().use { fleet ->
      val first = fleet.start(Jobs::class.java)
      val second = fleet.start(Jobs::class.java)

      runBlocking { first.context.getBean(Jobs::class.java).report() }
      listOf(first, second, second, first).forEach { fleet.fire(it, "report") }

      assertThat(fleet.events.all).containsExactly("run", "run", "skipped", "run", "skipped")
      val last = first.status("report").lastRun.orElseThrow()
      assertThat(last.outcome).isEqualTo(Job.Outcome.SUCCEEDED)
    }
  }
}
