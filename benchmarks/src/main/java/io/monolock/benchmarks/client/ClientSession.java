// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Contender;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One contender, controlled by commands, one a line:
 *
 * <pre>
 * start WORKLOAD WORD...   ok
 * begin                    ok
 * end                      ok
 * sample                   what {@link io.monolock.benchmarks.report.Sample#toLine} writes
 * stop                     ok
 * acquire KEY              ok
 * cpu                      a sample with the CPU time since the process started
 * </pre>
 */
public final class ClientSession implements AutoCloseable {

  private static final String OK = "ok";

  private final Contenders contender;
  private final String uri;
  private final Map<Integer, Contender> clients = new HashMap<>();
  private @Nullable Workload workload;

  /**
   * Opens a contender.
   *
   * @param contender which
   * @param uri the address of the server
   */
  public ClientSession(Contenders contender, String uri) {
    this.contender = contender;
    this.uri = uri;
    clients.put(0, contender.open(uri));
  }

  private Contender client(int index) {
    return clients.computeIfAbsent(index, any -> contender.open(uri));
  }

  /**
   * Executes a command.
   *
   * @param line the command
   * @return the answer, once the command is executed
   */
  public String execute(String line) {
    List<String> words = List.of(line.split(" "));
    switch (words.get(0)) {
      case "start" -> start(words.get(1), words.subList(2, words.size()));
      case "begin" -> running().begin();
      case "end" -> running().end();
      case "sample" -> {
        return running().sample().toLine();
      }
      case "stop" -> {
        running().stop();
        workload = null; // a heap that is measured next is without it
      }
      case "acquire" -> client(0).caller(List.of(words.get(1)), 1).acquire().block();
      case "cpu" -> {
        Duration used = ProcessHandle.current().info().totalCpuDuration().orElseThrow();
        return new Sample().with(Metric.TOTAL_CPU, (double) used.toMillis()).toLine();
      }
      default -> throw new IllegalArgumentException("Unknown: " + line);
    }
    return OK;
  }

  private void start(String name, List<String> words) {
    Workload started = Workloads.valueOf(name).create(this::client, words);
    started.start();
    workload = started;
  }

  private Workload running() {
    if (workload == null) {
      throw new IllegalStateException("Nothing has been started");
    }
    return workload;
  }

  @Override
  public void close() {
    clients.values().forEach(Contender::close);
  }
}
