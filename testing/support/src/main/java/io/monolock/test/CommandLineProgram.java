// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.IExecutionExceptionHandler;
import picocli.CommandLine.Option;

/**
 * Adds {@code --help} and one-line error reporting with exit codes to a picocli command. The
 * program must declare the picocli dependency itself.
 *
 * <pre>{@code
 * public static void main(String[] args) {
 *   CommandLineProgram.run(CommandLineProgram.of(new Sale(), "The sale failed"), args);
 * }
 * }</pre>
 */
public final class CommandLineProgram {

  /** The exit code for an invalid option. */
  public static final int WRONG_OPTION = 2;

  /** The exit code of a program that failed with an exception. */
  public static final int BROKEN_OFF = 3;

  private CommandLineProgram() {}

  /**
   * Creates a command line that accepts enum values in any case. The caller can replace its
   * {@linkplain CommandLine#setExecutionExceptionHandler(IExecutionExceptionHandler) exception
   * handler}.
   *
   * @param program the command, which returns its exit code and must not define {@code --help}
   * @param failure the message prefix for an uncaught exception
   * @return the command line
   */
  public static CommandLine of(Callable<Integer> program, String failure) {
    return new CommandLine(program)
        .addMixin("help", new HelpOption())
        .setCaseInsensitiveEnumValuesAllowed(true)
        .setParameterExceptionHandler(
            (e, args) -> fail(e.getCommandLine(), WRONG_OPTION, e.getMessage() + " (see --help)"))
        .setExecutionExceptionHandler(
            (e, commandLine, parsed) -> fail(commandLine, BROKEN_OFF, failure + ": " + e));
  }

  /**
   * Runs a program and exits the JVM if the exit code is not zero.
   *
   * @param program the command line
   * @param args the arguments of {@code main}
   */
  public static void run(CommandLine program, String[] args) {
    int exitCode = program.execute(args);
    if (exitCode != 0) {
      System.exit(exitCode);
    }
  }

  /**
   * Prints a message to the error output.
   *
   * @param commandLine the command line
   * @param exitCode the exit code
   * @param message the message
   * @return the exit code
   */
  public static int fail(CommandLine commandLine, int exitCode, String message) {
    commandLine.getErr().println(message);
    return exitCode;
  }

  @Command
  private static final class HelpOption {

    @Option(names = "--help", usageHelp = true, description = "Shows this help.")
    @SuppressWarnings("UnusedVariable") // Picocli sets it
    private boolean helpRequested;
  }
}
