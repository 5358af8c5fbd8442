// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.test.RedisMasters;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;

/** A firewall has dropped the idle connections to the members; new connections work. */
@Tag("thorough")
class DeadIdleConnectionsTest extends QuorumTestBase {

  private static final LockOptions JOB =
      LockOptions.of(Duration.ofMinutes(10)).holdAtLeast(Duration.ofMinutes(10));

  DeadIdleConnectionsTest(RedisMasters masters) {
    super(masters);
  }

  @Test
  void singleAttemptSurvivesResetConnections() {
    singleAttemptSurvivesDeadConnections(3, true, 3_000);
  }

  @ParameterizedTest
  @CsvSource({"3, false, 500", "2, false, 500", "2, true, 500", "3, false, 3000"})
  void singleAttemptSurvivesDeadConnections(int dead, boolean reset, int memberTimeoutMillis) {
    Process process = process(Duration.ofMillis(memberTimeoutMillis));
    Lock earlier = get(process.locker().acquire("earlier", JOB));
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              get(earlier.extend(JOB.ttl()));
              return Stream.of(1, 2, 3).allMatch(member -> locksAt(member).contains("earlier"));
            });
    process.links().subList(0, dead).forEach(proxy -> proxy.forgetConnections(reset));

    assertThat(get(process.locker().tryWithLock("job", JOB, Mono.just("ran")))).isEqualTo("ran");
    assertThat(get(locker().tryWithLock("job", JOB, Mono.just("ran again")))).isNull();
  }
}
