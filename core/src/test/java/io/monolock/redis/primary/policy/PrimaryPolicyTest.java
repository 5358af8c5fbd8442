// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** The rows are in primary-policy.csv, and {@link PolicyScript} explains their notation. */
class PrimaryPolicyTest {

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "primary-policy.csv",
      delimiter = '|',
      emptyValue = "",
      numLinesToSkip = 1)
  void decisionMatchesTable(
      String name,
      String setup,
      String observations,
      String decision,
      long term,
      String monitored) {
    PolicyScript script = new PolicyScript(setup).run(observations == null ? "" : observations);

    assertThat(script.decision()).isEqualTo(decision);
    assertThat(script.policy().term()).as("times a server was left").isEqualTo(term);
    assertThat(script.monitored()).isEqualTo(monitored == null ? "" : monitored);
  }

  @Test
  void applyingAnObservationChangesNoEarlierState() {
    PolicyScript script = new PolicyScript("a,b").run("a is A; b follows a; connect a A");
    PrimaryPolicy before = script.policy();

    script.run("b is B");

    assertThat(before.apply(new Observation.Tick(), 0).decision()).isInstanceOf(Decision.Use.class);
  }

  @Test
  void warnsWhileANameDoesNotConfirmTheWorkingPrimary() {
    PolicyScript script = new PolicyScript("db!").run("connect db/1 A; db=2");
    assertThat(script.policy().warnings()).isEmpty();

    assertThat(script.run("db/2 down").policy().warnings())
        .singleElement()
        .asString()
        .contains("Cannot check");
    assertThat(script.run("db/2 follows a").policy().warnings())
        .singleElement()
        .asString()
        .contains("leads to a replica");
    assertThat(script.run("disconnect").policy().warnings())
        .singleElement()
        .asString()
        .contains("followWithCredentials");
    assertThat(script.run("db=1; db/1 is A").policy().warnings()).isEmpty();
  }

  @Test
  void singleDeadAddressOfWorkingNameCausesNoWarning() {
    PolicyScript script = new PolicyScript("db,b").run("db=1,2; db/1 is A; db/2 down; b follows a");

    assertThat(script.policy().warnings()).isEmpty();
  }
}
