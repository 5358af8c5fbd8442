// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Lost locks and force releases leave one rate-limited line in the log. */
class WarningsTest {

  private static final Duration TTL = Duration.ofSeconds(3);

  private final VirtualLocker env = new VirtualLocker();
  private final CapturedLog log = new CapturedLog();

  @AfterEach
  void restoreLog() {
    log.close();
  }

  /** Ignores the lockers of earlier tests, which log on their own threads. */
  private List<String> warnings() {
    String thread = "[" + Thread.currentThread().getName() + "]";
    return log.lines("WARN").stream().filter(line -> line.contains(thread)).toList();
  }

  @Test
  void lostLockIsLoggedOnceWithKeyAndReason() {
    Lock lock = env.get(env.locker.acquire("a\nb", TTL));
    String token = lock.token();
    env.run(lock.keepAlive());
    env.run(lock.keepAlive());
    env.get(env.memory.forceRelease("a\nb"));

    env.advanceTime(TTL);

    assertThat(warnings())
        .singleElement()
        .asString()
        .contains("[a\\nb]", "TAKEN")
        .doesNotContain(token);
  }

  @Test
  void lossDetectedByReleaseIsLogged() {
    env.run(env.locker.withLock("a", TTL, env.memory.forceRelease("a")));

    assertThat(warnings()).singleElement().asString().contains("[a]", "TAKEN");
  }

  @Test
  void forceReleaseIsLoggedOnlyIfKeyWasHeld() {
    env.get(env.otherLocker().acquire("a", TTL));

    env.get(env.locker.forceRelease("a"));
    env.get(env.locker.forceRelease("a"));

    assertThat(warnings()).singleElement().asString().contains("[a] was force-released");
  }

  @Test
  void massLossIsSummarizedAndLoggingResumes() {
    IntStream.range(0, 100).forEach(i -> env.get(env.locker.acquire("key" + i, TTL)));
    env.advanceTime(TTL.plusSeconds(10));
    assertThat(warnings()).hasSize(21).last().asString().contains("Suppressed 80 more");

    env.get(env.locker.acquire("later", TTL));
    env.advanceTime(TTL);

    assertThat(warnings()).last().asString().contains("[later]");
  }
}
