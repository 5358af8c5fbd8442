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

  private final VirtualLocker v = new VirtualLocker();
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
    Lock lock = v.get(v.locker.acquire("a\nb", TTL));
    String token = lock.token();
    v.run(lock.keepAlive());
    v.run(lock.keepAlive());
    v.get(v.memory.forceRelease("a\nb"));

    v.pass(TTL);

    assertThat(warnings())
        .singleElement()
        .asString()
        .contains("[a\\nb]", "TAKEN")
        .doesNotContain(token);
  }

  @Test
  void lossThatOnlyTheReleaseDiscoversIsLogged() {
    v.get(v.locker.withLock("a", TTL, v.memory.forceRelease("a")));

    assertThat(warnings()).singleElement().asString().contains("[a]", "TAKEN");
  }

  @Test
  void forceReleaseIsLoggedOnlyIfTheKeyWasHeld() {
    v.get(v.another().acquire("a", TTL));

    v.get(v.locker.forceRelease("a"));
    v.get(v.locker.forceRelease("a"));

    assertThat(warnings()).singleElement().asString().contains("[a] was force-released");
  }

  @Test
  void massLossIsSummarizedAndLoggingResumes() {
    IntStream.range(0, 100).forEach(i -> v.get(v.locker.acquire("key" + i, TTL)));
    v.pass(TTL.plusSeconds(10));
    assertThat(warnings()).hasSize(21).last().asString().contains("Suppressed 80 more");

    v.get(v.locker.acquire("later", TTL));
    v.pass(TTL);

    assertThat(warnings()).last().asString().contains("[later]");
  }
}
