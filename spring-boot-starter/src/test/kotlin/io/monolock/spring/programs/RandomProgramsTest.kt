// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

import io.lettuce.core.RedisClient
import io.lettuce.core.RedisURI
import io.monolock.redis.RedisLockStore
import io.monolock.test.RedisServer
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.AfterEach
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import java.util.concurrent.ConcurrentLinkedQueue
import java.util.concurrent.TimeUnit
import java.util.concurrent.atomic.AtomicInteger

/**
 * Runs generated coroutine programs that are cancelled at random, and checks them with the
 * [Oracle]. The seed determines a program, but not its timing.
 */
@Tag("thorough")
class RandomProgramsTest {
  private val firstSeed = Integer.getInteger("monolock.seed", 1)
  private val programs = Integer.getInteger("monolock.programs", 1_500)

  private val redis = RedisServer.start()
  private val client = RedisClient.create()
  private val shared = newInstance()
  private val other = newInstance()

  private val failures = ConcurrentLinkedQueue<String>()
  private val followUps = AtomicInteger()

  private fun newInstance() = Instance(RedisLockStore.create(client, RedisURI.create(redis.uri())))

  @AfterEach
  fun stop() {
    listOf(shared, other, client, redis).forEach(AutoCloseable::close)
  }

  @Test
  @Timeout(value = 1, unit = TimeUnit.DAYS) // Each program has its own limit.
  fun holdersExcludeEachOtherAndEveryKeyIsReleased() {
    // The first await reads a service file, which BlockHound forbids on a locker's thread.
    runBlocking { shared.service.proxied {} }
    val started = AtomicInteger()

    runBlocking(Dispatchers.IO) {
      repeat(CONCURRENT_PROGRAMS) {
        launch {
          generateSequence { started.getAndIncrement() }
            .takeWhile { it < programs && failures.isEmpty() }
            .forEach { run(firstSeed + it) }
        }
      }
    }

    assertThat(failures).isEmpty()
    assertThat(followUps).hasValueGreaterThanOrEqualTo(programs / 20)
  }

  private suspend fun run(seed: Int) {
    val program = Generator(seed).program()
    val own = program.closeAfter?.let { newInstance() }
    val interpreter = Interpreter(program, "$seed:", own ?: shared, other.locker)
    own.use { interpreter.run() }
    followUps.addAndGet(interpreter.followUps.get())
    interpreter.oracle.faults().forEach { failures += "\nSeed $seed: $it\n$program" }
  }

  private companion object {
    const val CONCURRENT_PROGRAMS = 24
  }
}
