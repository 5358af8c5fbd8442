// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import java.time.Duration;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The command-line options that make up a {@link SalePlan}. */
@SuppressWarnings("NullAway.Init") // picocli sets the fields
final class ShowOptions {

  @Option(
      names = "--seats",
      paramLabel = "N",
      defaultValue = "500",
      description = "Number of seats; default ${DEFAULT-VALUE}.")
  private int seats;

  @Option(
      names = "--instances",
      paramLabel = "N",
      defaultValue = "4",
      description = "Number of service instances; default ${DEFAULT-VALUE}.")
  private int instances;

  @Option(
      names = "--buyers",
      paramLabel = "N",
      defaultValue = "32",
      description = "Concurrent buyers per instance; default ${DEFAULT-VALUE}.")
  private int buyers;

  @Option(
      names = "--ttl",
      paramLabel = "TIME",
      defaultValue = "2s",
      description = "Lease duration of the lock; default ${DEFAULT-VALUE}.")
  private Duration ttl;

  @Option(
      names = "--hold",
      paramLabel = "TIME",
      defaultValue = "1ms",
      description = "Delay between a sale's read and write; default ${DEFAULT-VALUE}.")
  private Duration hold;

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command;

  SalePlan plan() {
    try {
      return new SalePlan(seats, instances, buyers, ttl, hold);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), "Invalid option: " + e.getMessage(), e);
    }
  }
}
