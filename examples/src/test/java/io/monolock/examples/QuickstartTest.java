// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.RedisServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the command line's output in cases that need no running Redis server. */
class QuickstartTest {

  @Test
  void helpShowsEveryOptionAndItsDefault() {
    RunResult result = RunResult.of("--help");

    assertThat(result.exitCode()).isZero();
    assertThat(result.err()).isEmpty();
    assertThat(result.out())
        .contains("--redis=URI", "--seats=N", "--instances=N", "--buyers=N", "--ttl=TIME")
        .contains("--hold=TIME", "default 500.", "default 4.", "default 32.", "default 2s.")
        .contains("Exit codes:")
        .doesNotContain("DEFAULT-VALUE");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--seats=0       | Invalid option: seats must be between 1 and 100000, was 0",
        "--ttl=1ms       | Invalid option: ttl must be between",
        "--ttl=soon      | Invalid value for option '--ttl': 'soon' is not a duration",
        "--buyers=many   | Invalid value for option '--buyers': 'many' is not an int",
        "--redis=http://x | Invalid value for option '--redis': expected a URI such as redis://",
        "--redis=redis://127.0.0.1:1?ssl=true | Invalid value for option '--redis': expected a URI",
        "--tickets=5     | Unknown option: '--tickets=5'",
        "rest            | Unmatched argument at index 0: 'rest'"
      })
  void invalidOptionPrintsOneLineError(String option, String message) {
    RunResult result = RunResult.of(option);

    assertThat(result.exitCode()).isEqualTo(2);
    assertThat(result.out()).isEmpty();
    assertThat(result.err().lines())
        .singleElement()
        .asString()
        .startsWith(message)
        .endsWith("(see --help)");
  }

  @Test
  void invalidUriDoesNotRevealItsPassword() {
    RunResult result = RunResult.of("--redis=http://user:secret@x");

    assertThat(result.err()).contains("--redis").doesNotContain("secret");
  }

  @Test
  void unreachableRedisPrintsOneLineErrorWithoutPassword() {
    RedisServer stopped = RedisServer.start();
    stopped.close();
    String address = stopped.host() + ":" + stopped.port();

    RunResult result = RunResult.of("--redis=redis://user:secret@" + address);

    assertThat(result.exitCode()).isEqualTo(2);
    assertThat(result.err().lines())
        .singleElement()
        .asString()
        .startsWith("Cannot reach Redis at redis://")
        .endsWith("@" + address + ": Connection refused");
    assertThat(result.err() + result.out()).doesNotContain("secret");
  }
}
