// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.RedisServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the quickstart with a few seats against a real Redis server. */
@Timeout(60)
class QuickstartRunTest {

  /** Lettuce authenticates on the common pool, which may have only one thread. */
  private static final Executor DEDICATED_THREAD = task -> new Thread(task).start();

  @Test
  void sellsEverySeatOnceUnderTheLock() {
    RunResult result = RunResult.of("--seats=30", "--instances=2", "--buyers=8", "--ttl=1m");

    assertThat(result.err()).isEmpty();
    assertThat(result.exitCode()).isZero();
    assertThat(rowValues(result, "seats sold")).element(1).isEqualTo("30");
    assertThat(rowValues(result, "sold twice")).element(1).isEqualTo("0");
    // 30 sales, plus one acquisition by each of the 16 buyers that finds no seat left
    assertThat(rowValues(result, "acquisitions")).containsExactly("46");
    assertThat(rowValues(result, "fencing tokens increase")).containsExactly("yes");
    assertThat(rowValues(result, "locks left in Redis")).containsExactly("0");
    assertThat(result.out()).endsWith("Under the lock no seat was sold twice.%n".formatted());
  }

  @Test
  void sellsSeatsTwiceWithoutTheLock() {
    RunResult result =
        RunResult.of("--seats=2", "--hold=200ms", "--instances=2", "--buyers=8", "--ttl=1m");

    int sold = Integer.parseInt(rowValues(result, "seats sold").get(0));
    int soldTwice = Integer.parseInt(rowValues(result, "sold twice").get(0));
    assertThat(soldTwice).isPositive().isEqualTo(sold - 2);
  }

  @Test
  @Tag("thorough")
  void refreshesLockWhenSaleOutlastsTtl() {
    RunResult result =
        RunResult.of("--seats=1", "--instances=2", "--buyers=1", "--ttl=3s", "--hold=3200ms");

    assertThat(result.exitCode()).isZero();
    assertThat(rowValues(result, "sold twice")).element(1).isEqualTo("0");
    assertThat(Integer.parseInt(rowValues(result, "refreshes").get(0))).isPositive();
  }

  @Test
  void leavesOnlyFencingKeyInExternalRedis() {
    try (RedisServer redis = RedisServer.start()) {
      RunResult result =
          RunResult.of(
              "--redis=" + redis.uri(), "--seats=5", "--instances=2", "--buyers=2", "--ttl=1m");

      assertThat(result.exitCode()).isZero();
      assertThat(redis.command("KEYS", "*")).isEqualTo(List.of("show:42:fence"));
    }
  }

  @Test
  void exitsWithOneWhenSeatsAreSoldTwiceUnderTheLock() {
    try (RedisServer redis = RedisServer.start()) {
      CompletableFuture<RunResult> run =
          CompletableFuture.supplyAsync(
              () -> RunResult.of("--redis=" + redis.uri(), "--seats=20", "--hold=20ms", "--ttl=1m"),
              DEDICATED_THREAD);
      while (!run.isDone()) {
        redis.command("DEL", "show:42"); // takes the lock from its holder
      }

      assertThat(run.join().exitCode()).isEqualTo(1);
      assertThat(run.join().out())
          .endsWith("MUTUAL EXCLUSION FAILED: seats were sold twice under the lock.%n".formatted());
    }
  }

  @Test
  void exitsWithThreeWhenRedisIsKilled() {
    try (RedisServer redis = RedisServer.start()) {
      CompletableFuture<RunResult> run =
          CompletableFuture.supplyAsync(
              () -> RunResult.of("--redis=" + redis.uri(), "--seats=1000", "--hold=10ms"),
              DEDICATED_THREAD);
      while (redis.commandAsLong("EXISTS", "show:42:seats-left") == 0) {
        Thread.onSpinWait();
      }
      redis.kill();

      RunResult result = run.join();
      assertThat(result.exitCode()).isEqualTo(3);
      assertThat(result.err().lines()).singleElement().asString().startsWith("The sale failed: ");
    }
  }

  private static List<String> rowValues(RunResult result, String row) {
    String line = result.out().lines().filter(text -> text.startsWith(row)).reduce("", (a, b) -> b);
    return List.of(line.substring(row.length()).strip().split(" +"));
  }
}
