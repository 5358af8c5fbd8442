// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.lettuce.core.RedisException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.SocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * A real Redis server process on a loopback port.
 *
 * <p>It has its own temporary directory, keeps its port across restarts and never outlives this
 * JVM. A restart loses all data unless the server is {@linkplain Builder#persistent() persistent}.
 * Methods are blocking and thread-safe.
 *
 * <pre>{@code
 * try (RedisServer server = RedisServer.start()) {
 *   server.command("SET", "key", "value");
 *   server.pause(); // Clients get no reply until the server resumes.
 *   server.resume();
 *   assertThat(server.command("GET", "key")).isEqualTo("value");
 * }
 * }</pre>
 */
public final class RedisServer implements AutoCloseable {

  private final Transport transport;
  private final ServerFiles files;
  private final Launcher launcher;
  private final ControlConnection control;
  private final ServerSettings settings = new ServerSettings(this::command);
  private volatile Launcher.Running running;
  private boolean closed;

  private RedisServer(Builder builder) {
    RedisBinary binary =
        builder.version == null ? RedisBinary.shared() : RedisBinary.ofVersion(builder.version);
    transport = builder.transport;
    files = ServerFiles.create();
    launcher =
        new Launcher(
            binary,
            files,
            List.copyOf(builder.configuration),
            List.copyOf(builder.modes),
            builder.transport);
    try {
      running =
          builder.port == 0 ? launcher.launchOnOneOf(Ports::free) : launcher.launch(builder.port);
    } catch (RuntimeException e) {
      files.delete();
      throw e;
    }
    control = new ControlConnection(host(), port(), transport);
  }

  /**
   * Starts a server with the default settings on a free port and waits until it is ready.
   *
   * @return the running server
   * @throws IllegalStateException if there is no binary for this platform or startup fails; the
   *     message includes the server log
   */
  public static RedisServer start() {
    return builder().start();
  }

  /**
   * Creates a builder for a server with custom settings.
   *
   * @return a new builder with the default settings
   */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Returns the address that the server listens on.
   *
   * @return always {@code 127.0.0.1}
   */
  public String host() {
    return Launcher.HOST;
  }

  /**
   * Returns the port, which stays the same across restarts.
   *
   * @return the port, 1 to 65535
   */
  public int port() {
    return running.port();
  }

  /**
   * Returns the URI that clients connect to.
   *
   * @return a URI such as {@code redis://127.0.0.1:12345}, or {@code rediss:} for TLS
   */
  public String uri() {
    return transport.uri(host(), port());
  }

  /**
   * Returns the process ID, which changes with each restart.
   *
   * @return the PID of the current or most recent process
   */
  public long pid() {
    return running.process().pid();
  }

  /**
   * Returns the Redis version that the server reports.
   *
   * @return {@code redis_version} of {@code INFO server}, such as {@code 7.0.15}
   */
  public String version() {
    return running.version();
  }

  /**
   * Checks whether the process is alive. A paused process counts as alive.
   *
   * @return false after {@link #stop()}, {@link #kill()}, {@link #close()} or a crash
   */
  public boolean isRunning() {
    return running.process().isAlive();
  }

  /** Shuts the server down gracefully, if it is running, and waits for it to exit. */
  public synchronized void stop() {
    running.process().stop();
    control.close();
  }

  /** Kills the server with {@code SIGKILL}, if it is running, and waits for it to exit. */
  public synchronized void kill() {
    running.process().kill();
    control.close();
  }

  /**
   * Suspends the process until {@link #resume()} is called. Connections stay open and new ones are
   * accepted, but no replies are sent.
   *
   * @throws IllegalStateException if the server is not running
   */
  public synchronized void pause() {
    if (!isRunning()) {
      throw new IllegalStateException("The server on port " + port() + " is not running");
    }
    running.process().pause();
  }

  /** Resumes the process if it is paused. */
  public synchronized void resume() {
    running.process().resume();
  }

  /**
   * Restarts the server on the same port, stopping it gracefully first if necessary. Only a
   * {@linkplain Builder#persistent() persistent} server keeps its data.
   *
   * @throws IllegalStateException if the server is closed or does not start
   */
  public synchronized void restart() {
    checkOpen();
    stop();
    settings.forget();
    running = launcher.launch(port());
  }

  /**
   * Kills the server, deletes its data and restarts it on the same port.
   *
   * @throws IllegalStateException if the server is closed or does not start
   */
  public synchronized void restartEmpty() {
    checkOpen();
    kill();
    settings.forget();
    files.deleteData();
    running = launcher.launch(port());
  }

  /**
   * Sends one command, as {@code redis-cli} does, and waits for its reply.
   *
   * @param words the command and its arguments, such as {@code "PTTL", "key"}; at least one
   * @return a {@link String}, a {@link Long}, a {@link List} of replies, or null for nil
   * @throws io.lettuce.core.RedisCommandExecutionException if Redis replies with an error, with its
   *     text
   * @throws io.lettuce.core.RedisCommandTimeoutException if there is no reply within 20 seconds
   * @throws RedisException if the server cannot be reached or exits before it replies
   */
  public @Nullable Object command(String... words) {
    if (words.length == 0) {
      throw new IllegalArgumentException("words must hold at least the command, was empty");
    }
    return control.command(List.of(words));
  }

  /**
   * Sends one command whose reply is an integer.
   *
   * @param words the command and its arguments, such as {@code "PTTL", "key"}; at least one
   * @return the integer
   * @throws IllegalStateException if the reply is anything else
   * @throws RedisException as {@link #command(String...)} does
   */
  public long commandAsLong(String... words) {
    Object reply = command(words);
    if (reply instanceof Long number) {
      return number;
    }
    throw unexpected("an integer", reply, words);
  }

  /**
   * Sends one command whose reply is a string or nil.
   *
   * @param words the command and its arguments, such as {@code "GET", "key"}; at least one
   * @return the string, or null for nil
   * @throws IllegalStateException if the reply is anything else
   * @throws RedisException as {@link #command(String...)} does
   */
  public @Nullable String commandAsString(String... words) {
    Object reply = command(words);
    if (reply == null || reply instanceof String) {
      return (String) reply;
    }
    throw unexpected("a string or nil", reply, words);
  }

  /**
   * Waits until replicas confirm writes, which can be a second after they report their link as up.
   * A cluster does not replicate the message that this sends, so write something first there.
   *
   * @param number how many replicas must confirm
   * @throws IllegalStateException if they do not within a minute
   */
  public void awaitReplicas(int number) {
    command("PUBLISH", "replicated", "");
    new StatePoller("The replicas", Duration.ofMinutes(1))
        .until(
            "confirming writes",
            () -> {
              long confirming = commandAsLong("WAIT", "" + number, "100");
              return confirming >= number ? List.of() : List.of("only " + confirming + " do");
            });
  }

  /**
   * Changes a setting with {@code CONFIG SET} until {@link #restoreSettings()} or a restart. {@link
   * RedisExtension} restores settings before each test.
   *
   * <p>Use {@code requirepass}, {@code maxmemory} or {@code min-replicas-to-write} to make Redis
   * reject commands. This class connects as its own ACL user, so {@code requirepass} does not
   * affect it.
   *
   * @param directive the name, such as {@code maxmemory}
   * @param value the value, such as {@code 2mb}
   * @throws RedisException as {@link #command(String...)} does
   */
  public void configure(String directive, String value) {
    settings.change(directive, value);
  }

  /**
   * Undoes {@link #configure(String, String)}. Does nothing if there is nothing to undo.
   *
   * @throws RedisException as {@link #command(String...)} does
   */
  public void restoreSettings() {
    settings.restore();
  }

  /**
   * Starts a script that makes Redis reply {@code BUSY} until the returned handle is closed.
   *
   * @return the handle that ends the script
   * @throws RedisException as {@link #command(String...)} does
   */
  public BusyScript keepBusy() {
    return keepBusy(BusyScript.ENDLESS);
  }

  /**
   * Starts a script that makes Redis reply {@code BUSY} for a limited time. It returns once Redis
   * is busy.
   *
   * @param time the script's run time, which must be long enough for this method to observe it
   * @return the handle that ends the script early
   * @throws RedisException as {@link #command(String...)} does
   */
  public BusyScript keepBusy(Duration time) {
    return BusyScript.start(this, time);
  }

  /**
   * Restarts the server with its data and slows down loading, so that it replies {@code LOADING}.
   * Filler keys are added to database 15. The next restart loses the data.
   *
   * @param time the minimum loading time, 20 ms or more
   * @throws IllegalStateException if the server is closed, {@linkplain Builder#persistent()
   *     persistent}, or does not start
   * @throws RedisException if the server cannot store its data first
   */
  public synchronized void restartLoading(Duration time) {
    checkOpen();
    List<String> slowLoading = SlowLoading.prepare(this, time);
    kill();
    settings.forget();
    running = launcher.launchLoading(port(), slowLoading);
    files.deleteSnapshot();
  }

  /**
   * Returns the server log, including output from before restarts.
   *
   * @return the text of {@link #logFile()}, empty once that is deleted
   */
  public synchronized String log() {
    return files.readLog();
  }

  /**
   * Returns the log file, which is deleted on close unless {@link #keepLog()} is called.
   *
   * @return the path of the file
   */
  public synchronized Path logFile() {
    return files.log();
  }

  /**
   * Moves the log file so that it survives {@link #close()}.
   *
   * @return the file's new path, the same for each call
   */
  public synchronized Path keepLog() {
    files.keepLog();
    return files.log();
  }

  /** Kills the server, even if paused, and deletes its files. Closing is idempotent. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      kill();
      files.delete();
      PortReservations.release(port());
    }
  }

  /** Makes the server equivalent to a new one: running, not paused, as configured, and empty. */
  synchronized void reset() {
    if (!isRunning()) {
      restartEmpty();
      return;
    }
    resume();
    try {
      restoreSettings();
      command("FLUSHALL");
      command("SCRIPT", "FLUSH");
    } catch (RedisException e) {
      restartEmpty();
    }
  }

  Transport transport() {
    return transport;
  }

  SocketFactory sockets() {
    return transport.sockets();
  }

  /** Returns whether the process is alive and not paused. */
  boolean isAwake() {
    ChildProcess process = running.process();
    return process.isAlive() && !process.isPaused();
  }

  void restoreSetting(String directive) {
    settings.restore(directive);
  }

  private void checkOpen() {
    if (closed) {
      throw new IllegalStateException("The server on port " + port() + " is closed");
    }
  }

  private static IllegalStateException unexpected(
      String expected, @Nullable Object reply, String... words) {
    return new IllegalStateException(
        String.join(" ", words) + " must be answered with " + expected + ", was " + reply);
  }

  /** Configures a server. One builder can start several servers. */
  public static final class Builder {

    private final List<String> configuration = new ArrayList<>();
    private final List<Launcher.Mode> modes = new ArrayList<>();
    private Transport transport = Transport.PLAIN;
    private @Nullable String version;
    private int port;

    private Builder() {}

    /** Returns an independent copy of this builder. */
    Builder copy() {
      Builder copy = new Builder();
      copy.configuration.addAll(configuration);
      copy.modes.addAll(modes);
      copy.transport = transport;
      copy.version = version;
      copy.port = port;
      return copy;
    }

    /** Returns a builder with the same version and otherwise default settings. */
    Builder ofSameVersion() {
      Builder other = new Builder();
      other.version = version;
      return other;
    }

    Builder mode(Launcher.Mode mode) {
      modes.add(mode);
      return this;
    }

    /**
     * Selects a bundled Redis version. The default comes from the system property {@code
     * monolock.redis}, then the binary named by the environment variable {@code
     * MONOLOCK_REDIS_SERVER}, and is otherwise 7.0.
     *
     * @param version {@code 7.0} or {@code 6.2}
     * @return this builder
     */
    public Builder version(String version) {
      BundledRedis.of(version);
      this.version = version;
      return this;
    }

    /**
     * Adds a line to {@code redis.conf}. Later lines override earlier ones and the defaults.
     *
     * @param directive the name, such as {@code maxmemory}
     * @param value the value in configuration file syntax, such as {@code 2mb}; an empty string is
     *     written as {@code ""}
     * @return this builder
     */
    public Builder config(String directive, String value) {
      configuration.add(directive + " " + (value.isEmpty() ? "\"\"" : value));
      return this;
    }

    /**
     * Sets the port. The default of 0 selects a free port.
     *
     * @param port 0 to 65535
     * @return this builder
     */
    public Builder port(int port) {
      if (port < 0 || port > 65535) {
        throw new IllegalArgumentException("port must be between 0 and 65535, was " + port);
      }
      this.port = port;
      return this;
    }

    /**
     * Requires TLS, using the server certificate from {@link Certificates#ofServers()}.
     *
     * @return this builder
     */
    public Builder tls() {
      this.transport = Transport.TLS;
      return this;
    }

    /**
     * Requires TLS and a client certificate signed by the CA of {@link Certificates#ofServers()}.
     *
     * @return this builder
     */
    public Builder mutualTls() {
      this.transport = Transport.MUTUAL_TLS;
      return this;
    }

    /**
     * Syncs each write to disk before acknowledging it, so that data survives {@link
     * RedisServer#kill()} and {@link RedisServer#restart()}. Persistence is disabled by default.
     *
     * @return this builder
     */
    public Builder persistent() {
      return config("appendonly", "yes").config("appendfsync", "always");
    }

    /**
     * Starts a server and waits until it is ready.
     *
     * @return the running server
     * @throws IllegalStateException if there is no binary for this platform or startup fails; the
     *     message includes the server log
     */
    public RedisServer start() {
      return new RedisServer(this);
    }
  }
}
