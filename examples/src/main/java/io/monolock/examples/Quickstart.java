// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The command-line demo: sells tickets with and without a lock, and compares the results. */
@Command(
    name = "quickstart",
    description = {
      "Sells tickets from several concurrent service instances with a "
          + "read-modify-write in Redis, first without and then with a distributed lock.",
      ""
    },
    footer = {"", "A TIME is written as 500ms, 2s, 1m or PT0.5S."},
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:under the lock no seat was sold twice",
      "1:under the lock a seat was sold twice",
      "2:an option is invalid, or Redis cannot be reached",
      "3:the sale failed"
    },
    sortOptions = false,
    sortSynopsis = false)
@SuppressWarnings({"NullAway.Init", "UnusedVariable"}) // picocli sets the fields
public final class Quickstart implements Callable<Integer> {

  static final int SOLD_TWICE = 1;
  static final int NOT_STARTED = 2;
  static final int BROKEN_OFF = 3;

  @Option(
      names = "--redis",
      paramLabel = "URI",
      description = "Redis server, such as redis://host:port; default: an embedded server.")
  private @Nullable RedisURI redis;

  @Mixin private ShowOptions show;

  @Option(names = "--help", usageHelp = true, description = "Shows this help.")
  private boolean help;

  @Spec private CommandSpec spec;

  /**
   * Runs the example.
   *
   * @param args the options; {@code --help} lists them
   */
  public static void main(String[] args) {
    int exitCode = commandLine().execute(args);
    if (exitCode != 0) {
      System.exit(exitCode);
    }
  }

  static CommandLine commandLine() {
    return new CommandLine(new Quickstart())
        .registerConverter(Duration.class, new DurationConverter())
        .registerConverter(RedisURI.class, Quickstart::address)
        .setParameterExceptionHandler(
            (e, args) -> fail(e.getCommandLine(), NOT_STARTED, e.getMessage() + " (see --help)"))
        .setExecutionExceptionHandler((e, commandLine, parsed) -> failed(commandLine, e));
  }

  private static RedisURI address(String value) {
    try {
      var unused = RedisLockStore.builder(value); // Unlike Lettuce, it rejects ?ssl=true.
      return RedisURI.create(value);
    } catch (IllegalArgumentException e) {
      // The value is not echoed because it may contain a password.
      throw new TypeConversionException(
          "expected a URI such as redis://host:port, or rediss:// for TLS");
    }
  }

  @Override
  public Integer call() {
    SalePlan plan = show.plan();
    if (redis != null) {
      return sell(redis, plan);
    }
    try (RedisServer server = RedisServer.start()) {
      return sell(RedisURI.create(server.uri()), plan);
    }
  }

  private int sell(RedisURI uri, SalePlan plan) {
    PrintWriter out = spec.commandLine().getOut();
    out.printf(
        Locale.ROOT,
        "Instances: %d, buyers per instance: %d, Redis: %s%n",
        plan.instances(),
        plan.buyers(),
        uri);
    out.flush();
    Simulation simulation = new Simulation(uri, plan, new ProgressLine(out, Ansi.AUTO.enabled()));
    SalesReport report = Objects.requireNonNull(simulation.run().block(plan.longestRun()));
    out.printf("%n%s%n", report.text());
    return report.soldTwice() ? SOLD_TWICE : 0;
  }

  private static int failed(CommandLine commandLine, Exception error) {
    if (error instanceof RedisConnectionException) {
      Quickstart quickstart = commandLine.getCommand();
      String address = "Redis at " + quickstart.redis;
      return fail(commandLine, NOT_STARTED, "Cannot reach " + address + ": " + rootOf(error));
    }
    return fail(commandLine, BROKEN_OFF, "The sale failed: " + error);
  }

  private static int fail(CommandLine commandLine, int exitCode, String message) {
    commandLine.getErr().println(message);
    return exitCode;
  }

  private static @Nullable String rootOf(Throwable error) {
    Throwable cause = error.getCause();
    return cause == null ? error.getMessage() : rootOf(cause);
  }
}
