// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.CommandLineProgram;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The command line: parses the options, runs the experiment and prints the result. */
@Command(
    name = "chaos",
    description = {
      "Runs client JVMs that contend for locks on Redis behind proxies while servers, links and "
          + "clients fail at random, and checks their recorded history for guarantee "
          + "violations.",
      ""
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:no guarantee was violated",
      "1:a guarantee was violated",
      "2:an option is invalid",
      "3:the run was aborted"
    },
    sortOptions = false,
    sortSynopsis = false)
@SuppressWarnings({"NullAway.Init", "UnusedVariable"}) // picocli sets the fields
public final class Chaos implements Callable<Integer> {

  static final int VIOLATION_EXIT_CODE = 1;

  @Option(
      names = "--seconds",
      defaultValue = "60",
      description = "Duration of the run, 1 to 86400; default: ${DEFAULT-VALUE}.")
  private int seconds;

  @Option(
      names = "--seed",
      defaultValue = "1",
      description = "Seed for all random choices; default: ${DEFAULT-VALUE}.")
  private long seed;

  @Option(
      names = "--topology",
      defaultValue = "standalone",
      description = {
        "Redis topology: ${COMPLETION-CANDIDATES}; default: ${DEFAULT-VALUE}.",
        "standalone: one server.",
        "replicated: a primary and a replica, which must acknowledge each grant.",
        "sentinel: a primary, two replicas, three sentinels.",
        "cluster: three primaries, each with a replica.",
        "quorum: three independent servers."
      })
  private ChaosTopology topology;

  @Option(
      names = "--clients",
      defaultValue = "3",
      description = "Number of client JVMs, 1 to 32; default: ${DEFAULT-VALUE}.")
  private int clients;

  @Option(
      names = "--workers",
      defaultValue = "8",
      description = "Number of workers per client, 1 to 256; default: ${DEFAULT-VALUE}.")
  private int workers;

  @Option(
      names = "--break",
      defaultValue = "none",
      description = {
        "Injects a bug, to show that the checker detects it: ${COMPLETION-CANDIDATES}.",
        "deadline: the deadline counts from the reply, with no safety margin.",
        "token: a release does not check the owner token.",
        "mark: shared locks do not mark their key as held.",
        "limit: a semaphore grants one permit too many.",
        "expiry: a shared key expires with the TTL of the holder that joined last.",
        "door: waiters ignore the queue.",
        "place: a waiter that gives up stays queued.",
        "expiry and place require --topology standalone."
      })
  private InjectedBug bug;

  @Option(
      names = "--wiped-votes",
      description = {
        "Lets restarted quorum members, which may have lost data, vote immediately,",
        "to show why that is unsafe."
      })
  private boolean wipedVotes;

  @Spec private CommandSpec spec;

  /**
   * Runs the program.
   *
   * @param args the options; {@code --help} lists them
   */
  public static void main(String[] args) {
    CommandLineProgram.run(commandLine(), args);
  }

  static CommandLine commandLine() {
    return CommandLineProgram.of(new Chaos(), "The run was aborted");
  }

  @Override
  public Integer call() throws InterruptedException {
    checkRange("--seconds", seconds, 86_400);
    checkRange("--clients", clients, 32);
    checkRange("--workers", workers, 256);
    if (wipedVotes && topology != ChaosTopology.QUORUM) {
      throw new ParameterException(
          spec.commandLine(), "--wiped-votes needs --topology quorum, was " + lower(topology));
    }
    boolean needsOneServer = bug == InjectedBug.EXPIRY || bug == InjectedBug.PLACE;
    if (needsOneServer && topology != ChaosTopology.STANDALONE) {
      throw new ParameterException(
          spec.commandLine(),
          "--break %s needs --topology standalone, was %s".formatted(lower(bug), lower(topology)));
    }
    PrintWriter out = spec.commandLine().getOut();
    out.printf(
        Locale.ROOT,
        "Seconds: %d, seed: %d, topology: %s, clients: %d, workers per client: %d, injected bug: %s%s%n",
        seconds,
        seed,
        lower(topology),
        clients,
        workers,
        lower(bug),
        wipedVotes ? ", wiped members vote" : "");
    out.flush();
    ChaosResult result =
        Experiment.run(
            new ChaosSettings(topology, seconds, seed, clients, workers, bug, wipedVotes), out);
    new ChaosReport(out).print(result);
    return result.findings().hasViolations() ? VIOLATION_EXIT_CODE : 0;
  }

  private void checkRange(String option, int value, int max) {
    if (value < 1 || value > max) {
      throw new ParameterException(
          spec.commandLine(), option + " must be between 1 and " + max + ", was " + value);
    }
  }

  private static String lower(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }
}
