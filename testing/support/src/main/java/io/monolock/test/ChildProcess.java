// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A process that is killed when this JVM exits, if it is still running. */
final class ChildProcess {

  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  private final Process process;
  private boolean paused;

  private ChildProcess(Process process) {
    this.process = process;
  }

  /** Runs the command in the folder and appends its output to the log. */
  static ChildProcess start(List<String> command, Path folder, Path log) {
    return start(
        new ProcessBuilder(command)
            .directory(folder.toFile())
            .redirectErrorStream(true)
            .redirectInput(new File("/dev/null"))
            .redirectOutput(Redirect.appendTo(log.toFile())));
  }

  static ChildProcess start(ProcessBuilder builder) {
    Reaper reaper = Reaper.shared();
    try {
      Process process = builder.start();
      reaper.guard(process.toHandle());
      return new ChildProcess(process);
    } catch (IOException e) {
      throw new UncheckedIOException(builder.command().get(0) + " failed to start", e);
    }
  }

  /** Returns the standard input of the process. */
  Writer input() {
    return process.outputWriter(StandardCharsets.UTF_8);
  }

  /** Returns the standard output of the process. */
  BufferedReader output() {
    return process.inputReader(StandardCharsets.UTF_8);
  }

  /** Returns the exit code; throws if the process is still running. */
  int exitValue() {
    return process.exitValue();
  }

  long pid() {
    return process.pid();
  }

  boolean isAlive() {
    return process.isAlive();
  }

  boolean isPaused() {
    return paused && isAlive();
  }

  /** Terminates the process gracefully, and kills it if it does not exit in time. */
  void stop() {
    resume();
    process.destroy();
    if (!endsWithin(TIMEOUT)) {
      kill();
    }
  }

  /** Sends {@code SIGTERM} without closing the streams, so remaining output can be read. */
  void terminate() {
    process.toHandle().destroy();
  }

  /** Kills the process, even if it is paused. */
  void kill() {
    process.toHandle().destroyForcibly();
    if (!endsWithin(TIMEOUT)) {
      throw new IllegalStateException("Process " + pid() + " did not exit in time");
    }
  }

  void pause() {
    signal("STOP");
    paused = true;
    Path threads = Path.of("/proc", Long.toString(process.pid()), "task");
    if (Files.isDirectory(threads)) {
      new StatePoller("The process", TIMEOUT).until("stopped", () -> runningThreads(threads));
    }
  }

  /** Lists the threads that still run, as some do briefly after the signal is sent. */
  private static List<String> runningThreads(Path threads) {
    try (Stream<Path> all = Files.list(threads)) {
      return all.filter(thread -> !isStopped(thread)).map(thread -> thread + " runs").toList();
    } catch (IOException e) {
      return List.of(); // the process has exited
    }
  }

  private static boolean isStopped(Path thread) {
    try {
      String status = Files.readString(thread.resolve("stat"));
      return "TtZX".indexOf(status.charAt(status.lastIndexOf(')') + 2)) >= 0;
    } catch (IOException e) {
      return true; // the thread has exited
    }
  }

  void resume() {
    if (isPaused()) {
      signal("CONT");
    }
    paused = false;
  }

  /** Waits for the process to exit, and returns false on timeout. */
  boolean endsWithin(Duration time) {
    return endsWithin(process, time);
  }

  private void signal(String name) {
    try {
      Process shell =
          new ProcessBuilder("sh", "-c", "kill -" + name + " " + pid())
              .redirectOutput(Redirect.DISCARD)
              .redirectError(Redirect.DISCARD)
              .start();
      if (!endsWithin(shell, TIMEOUT) || shell.exitValue() != 0) {
        throw new IllegalStateException("Process " + pid() + " could not be sent signal " + name);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("sh failed to start", e);
    }
  }

  private static boolean endsWithin(Process process, Duration time) {
    boolean interrupted = false;
    long end = System.nanoTime() + time.toNanos();
    try {
      while (true) {
        try {
          return process.waitFor(end - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
