// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

/**
 * The settings of a run.
 *
 * @param topology the servers
 * @param seconds how long faults are injected
 * @param seed the seed of all random choices
 * @param clients the number of client JVMs
 * @param workers the number of workers per client
 * @param bug the bug to inject
 * @param wipedVotes whether quorum members that lost data vote immediately
 */
record ChaosSettings(
    ChaosTopology topology,
    int seconds,
    long seed,
    int clients,
    int workers,
    InjectedBug bug,
    boolean wipedVotes) {

  /**
   * Whether the violation ends the run. An injected bug may break several rules in any order, so
   * such a run continues until the rule that it is meant to test has fired.
   */
  boolean endsRun(Violation violation) {
    return wipedVotes ? violation.rule().equals(Checker.EXCLUSION) : bug.isDetectedBy(violation);
  }
}
