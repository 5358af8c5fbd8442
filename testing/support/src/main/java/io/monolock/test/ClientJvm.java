// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A child JVM that uses the test's class path and exchanges lines of text with it. It can be paused
 * to simulate a long garbage collection, or killed. It never outlives this JVM.
 *
 * <pre>{@code
 * try (ClientJvm jvm = ClientJvm.start(Holder.class, server.uri())) {
 *   assertThat(jvm.readLine()).isEqualTo("acquired");
 *   jvm.pause();
 *   assertThat(server.commandAsLong("EXISTS", "order:42")).isOne();
 *   jvm.resume();
 *   jvm.send("release");
 *   assertThat(jvm.awaitEnd()).isZero();
 * }
 * }</pre>
 *
 * <p>The child inherits standard error. Its standard output is buffered continuously, so printing
 * never blocks it.
 */
public final class ClientJvm implements AutoCloseable {

  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ChildProcess process;
  private final Writer input;
  // an empty element marks the end of the output
  private final BlockingQueue<Optional<String>> lines = new LinkedBlockingQueue<>();

  private ClientJvm(ChildProcess process) {
    this.process = process;
    this.input = process.input();
  }

  /**
   * Starts a JVM without waiting for it to initialize.
   *
   * @param main a public class with a public {@code main} method
   * @param arguments the program arguments
   * @return the JVM
   */
  public static ClientJvm start(Class<?> main, String... arguments) {
    return start(List.of(), main, arguments);
  }

  /**
   * Starts a JVM with options, without waiting for it to initialize.
   *
   * @param options JVM options, such as {@code -Dkey=value}
   * @param main a public class with a public {@code main} method
   * @param arguments the program arguments
   * @return the JVM
   */
  public static ClientJvm start(List<String> options, Class<?> main, String... arguments) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    // for fast startup and low CPU usage
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m"));
    command.addAll(options);
    command.addAll(List.of("-cp", ClassPath.ofThisProgram(), main.getName()));
    command.addAll(List.of(arguments));
    ClientJvm jvm =
        new ClientJvm(
            ChildProcess.start(new ProcessBuilder(command).redirectError(Redirect.INHERIT)));
    Thread reader = new Thread(jvm::readAll, "monolock-client-jvm");
    reader.setDaemon(true);
    reader.start();
    return jvm;
  }

  /**
   * Returns the process ID.
   *
   * @return the PID of the child
   */
  public long pid() {
    return process.pid();
  }

  /**
   * Checks whether the process is alive.
   *
   * @return {@code true} if it is running or paused
   */
  public boolean isRunning() {
    return process.isAlive();
  }

  /**
   * Writes a line to the child's standard input.
   *
   * @param line the text without a line terminator
   * @throws UncheckedIOException if the child has exited
   */
  public synchronized void send(String line) {
    try {
      input.write(line + "\n");
      input.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Reads the next line of output, waiting up to 30 seconds.
   *
   * @return the text without a line terminator
   * @throws IllegalStateException on timeout or at the end of the output
   */
  public String readLine() {
    return readLine(TIMEOUT);
  }

  /**
   * Reads the next line of output.
   *
   * @param timeout the maximum wait; may be zero
   * @return the text without a line terminator
   * @throws IllegalStateException on timeout or at the end of the output
   */
  public String readLine(Duration timeout) {
    Optional<String> line = poll(timeout);
    if (line.isEmpty()) {
      lines.add(line);
      throw new IllegalStateException("Cannot read a line: the child JVM has ended");
    }
    return line.get();
  }

  /**
   * Suspends the process with {@code SIGSTOP} until {@link #resume()} is called.
   *
   * @throws IllegalStateException if the child has exited
   */
  public synchronized void pause() {
    process.pause();
  }

  /** Resumes the process if it is paused. */
  public synchronized void resume() {
    process.resume();
  }

  /** Kills the process with {@code SIGKILL} if it is alive. */
  public synchronized void kill() {
    process.kill();
  }

  /**
   * Sends {@code SIGTERM}, which runs the shutdown hooks, and returns without waiting.
   *
   * @see #awaitEnd()
   */
  public synchronized void terminate() {
    process.resume();
    process.terminate();
  }

  /**
   * Waits up to 30 seconds for the process to exit.
   *
   * @return the exit code
   * @throws IllegalStateException on timeout
   */
  public int awaitEnd() {
    if (!process.endsWithin(TIMEOUT)) {
      throw new IllegalStateException("The child JVM did not exit within " + TIMEOUT);
    }
    return process.exitValue();
  }

  /** Kills the process, even if it is paused. */
  @Override
  public void close() {
    kill();
  }

  private Optional<String> poll(Duration timeout) {
    try {
      Optional<String> line = lines.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
      if (line != null) {
        return line;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    throw new IllegalStateException("The JVM must print a line within " + timeout + ", did not");
  }

  private void readAll() {
    try (BufferedReader output = process.output()) {
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        lines.add(Optional.of(line));
      }
    } catch (IOException e) {
      // the process was killed
    }
    lines.add(Optional.empty());
  }
}
