// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Records the commands that a server executes, using {@code MONITOR} on a dedicated connection,
 * until the recorder is closed or the server stops.
 *
 * <p>Each query first waits for the recording to catch up, so tests can also assert that a command
 * was not sent. If the server does not respond, the query returns the commands recorded so far.
 *
 * <p>The recording omits commands sent by {@link RedisServer#command(String...)}, commands that
 * Redis hides, such as {@code AUTH}, and commands rejected before execution, as with {@code
 * LOADING}.
 */
public final class CommandRecorder implements AutoCloseable {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final String MARK = "monolock-mark-";
  private static final AtomicLong MARKS = new AtomicLong();

  /**
   * A position in a recording.
   *
   * @param index the number of commands recorded before it
   */
  public record Mark(int index) {}

  private final RedisServer server;
  private final PlainConnection connection;
  private final List<RecordedCommand> recorded = new ArrayList<>();
  private final Set<String> seenMarks = new HashSet<>();
  private final Set<String> ownConnections = new HashSet<>();
  private boolean isEnded;

  private CommandRecorder(RedisServer server) {
    this.server = server;
    this.connection = PlainConnection.to(server);
  }

  /**
   * Starts recording.
   *
   * @param server a running server
   * @return the recorder
   */
  public static CommandRecorder of(RedisServer server) {
    CommandRecorder recorder = new CommandRecorder(server);
    recorder.connection.send("MONITOR");
    String reply = recorder.connection.readLine();
    if (!"+OK".equals(reply)) {
      recorder.close();
      throw new IllegalStateException("MONITOR must be answered with +OK, was " + reply);
    }
    Thread reader = new Thread(recorder::read, "monolock-command-recorder");
    reader.setDaemon(true);
    reader.start();
    return recorder;
  }

  /**
   * Returns all commands executed so far.
   *
   * @return the commands in execution order
   */
  public List<RecordedCommand> commands() {
    return since(new Mark(0));
  }

  /**
   * Returns all executions of one command so far.
   *
   * @param name the case-insensitive command name, such as {@code evalsha}
   * @return the commands in execution order
   */
  public List<RecordedCommand> commands(String name) {
    return since(new Mark(0), name);
  }

  /**
   * Marks the current position.
   *
   * @return a mark after all commands executed so far
   */
  public Mark mark() {
    catchUp();
    synchronized (recorded) {
      return new Mark(recorded.size());
    }
  }

  /**
   * Returns the commands executed after a mark.
   *
   * @param mark the start position
   * @return the commands in execution order
   */
  public List<RecordedCommand> since(Mark mark) {
    catchUp();
    synchronized (recorded) {
      return clientCommandsSince(mark).toList();
    }
  }

  /**
   * Returns the executions of one command after a mark.
   *
   * @param mark the start position
   * @param name the case-insensitive command name, such as {@code evalsha}
   * @return the commands in execution order
   */
  public List<RecordedCommand> since(Mark mark, String name) {
    String lowerCase = name.toLowerCase(Locale.ROOT);
    return since(mark).stream().filter(command -> command.name().equals(lowerCase)).toList();
  }

  /** Stops recording. Recorded commands remain available. */
  @Override
  public void close() {
    connection.close();
  }

  private Stream<RecordedCommand> clientCommandsSince(Mark mark) {
    return recorded.subList(mark.index(), recorded.size()).stream()
        .filter(command -> !ownConnections.contains(command.connection()));
  }

  private void read() {
    for (String line = connection.readLine(); line != null; line = connection.readLine()) {
      record(RecordedCommand.parse(line));
    }
    synchronized (recorded) {
      isEnded = true;
      recorded.notifyAll();
    }
  }

  private void record(RecordedCommand command) {
    synchronized (recorded) {
      if (isMark(command)) {
        ownConnections.add(command.connection());
        seenMarks.add(command.words().get(1));
        recorded.notifyAll();
      } else {
        recorded.add(command);
      }
    }
  }

  private static boolean isMark(RecordedCommand command) {
    return command.name().equals("echo") && command.words().get(1).startsWith(MARK);
  }

  /** Sends a marker command and waits until it has been recorded. */
  private void catchUp() {
    String mark = MARK + MARKS.incrementAndGet();
    synchronized (recorded) {
      if (isEnded) {
        return;
      }
    }
    try {
      server.command("ECHO", mark);
    } catch (RedisException e) {
      return;
    }
    awaitMark(mark);
  }

  private void awaitMark(String mark) {
    long end = System.nanoTime() + TIMEOUT.toNanos();
    synchronized (recorded) {
      while (!isEnded && !seenMarks.remove(mark)) {
        long millis = Duration.ofNanos(end - System.nanoTime()).toMillis();
        if (millis <= 0) {
          throw new IllegalStateException(
              "The MONITOR recording did not catch up within " + TIMEOUT);
        }
        try {
          recorded.wait(millis);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          throw new IllegalStateException("Interrupted while commands are recorded", e);
        }
      }
    }
  }
}
