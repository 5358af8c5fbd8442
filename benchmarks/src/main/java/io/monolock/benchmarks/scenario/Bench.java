// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Round;
import io.monolock.benchmarks.report.Sample;
import io.monolock.benchmarks.report.ServerMeter;
import io.monolock.test.RedisServer;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Provides a scenario with a Redis server and client processes, and collects its rounds. */
final class Bench implements AutoCloseable {

  private static final Duration WARM_UP_ROUND = Duration.ofSeconds(1);

  /** How long callers run before each window, so that queues reach their steady state. */
  static final Duration RAMP_UP = Duration.ofMillis(400);

  private final BenchmarkSettings settings;
  private final PrintWriter out;
  private final String environment;
  private final RedisServer server = RedisServer.start();
  private final List<RedisServer> replicas = new ArrayList<>();
  private final List<Client> open = new ArrayList<>();
  private final List<Round> rounds = new ArrayList<>();

  Bench(BenchmarkSettings settings, PrintWriter out) {
    this.settings = settings;
    this.out = out;
    // This also opens the connection for INFO, which must not happen within a window.
    this.environment = Environment.describe(info("redis_version"));
  }

  BenchmarkSettings settings() {
    return settings;
  }

  RedisServer server() {
    return server;
  }

  /** Starts a replica of the server, and waits until it confirms writes. */
  RedisServer startReplica() {
    RedisServer replica = RedisServer.start();
    replicas.add(replica);
    server.configure("repl-diskless-sync-delay", "0");
    replica.command("REPLICAOF", server.host(), "" + server.port());
    server.awaitReplicas(1);
    return replica;
  }

  /** Starts a client process for each of these contenders that the settings include. */
  List<Client> clients(String uri, Contenders... contenders) {
    List<Client> clients =
        Stream.of(contenders)
            .filter(settings.contenders()::contains)
            .map(
                contender ->
                    new Client(
                        contender,
                        settings.quick()
                            ? new LocalChannel(contender, uri)
                            : new ProcessChannel(contender, uri)))
            .toList();
    open.addAll(clients);
    clients.forEach(Client::awaitReady);
    return clients;
  }

  /** Runs a workload on each client in turn, without recording it. */
  void warmUp(List<Client> clients, Duration time, Workloads workload, Object... arguments) {
    for (Client client : clients) {
      client.start(workload, arguments);
      pause(settings.scaled(time));
      client.stop();
    }
  }

  /** Records all rounds of a workload, once its rounds agree. */
  void warmUpAndMeasure(
      List<Client> clients,
      String setting,
      Duration window,
      Workloads workload,
      Object... arguments) {
    warmUpUntilSteady(clients, setting, workload, arguments);
    measure(clients, setting, window, workload, arguments);
  }

  /** Runs a workload on each client in turn until its rounds agree, without recording them. */
  void warmUpUntilSteady(
      List<Client> clients, String setting, Workloads workload, Object... arguments) {
    for (Client client : settings.quick() ? List.<Client>of() : clients) {
      List<Sample> samples = new ArrayList<>();
      while (!WarmUp.isOver(samples) && samples.size() < WarmUp.MAX_ROUNDS) {
        // Each round starts again, as the measured ones do, because that too changes compiled code.
        client.start(workload, arguments);
        client.begin();
        pause(WARM_UP_ROUND);
        client.end();
        samples.add(client.sample());
        client.stop();
      }
      out.printf(
          Locale.ROOT,
          "%s, %s: %d rounds of warm-up%n",
          setting,
          client.contender().title(),
          samples.size());
    }
  }

  /** Records all rounds of a workload that reaches its steady state quickly. */
  void measure(
      List<Client> clients,
      String setting,
      Duration window,
      Workloads workload,
      Object... arguments) {
    measure(clients, setting, RAMP_UP, window, workload, arguments);
  }

  /** Records all rounds of a workload. The clients alternate, so that drift affects them alike. */
  void measure(
      List<Client> clients,
      String setting,
      Duration rampUp,
      Duration window,
      Workloads workload,
      Object... arguments) {
    for (int round = 0; round < settings.rounds(); round++) {
      for (Client client : clients) {
        client.start(workload, arguments);
        add(new Round(setting, client.contender(), sample(client, rampUp, window)));
        client.stop();
      }
    }
  }

  /** Measures a running client and the server for one window. */
  Sample sample(Client client, Duration rampUp, Duration window) {
    pause(settings.scaled(rampUp));
    client.begin();
    ServerMeter before = ServerMeter.of(info());
    pause(settings.windowOr(window));
    ServerMeter used = ServerMeter.of(info()).since(before);
    client.end();
    return used.addTo(client.sample());
  }

  void add(Round round) {
    rounds.add(round);
    out.printf("%s, %s: %s%n", round.setting(), round.contender().title(), round.sample());
    out.flush();
  }

  Results results() {
    return new Results(environment, List.copyOf(rounds));
  }

  long usedMemory() {
    return Long.parseLong(info("used_memory"));
  }

  private String info() {
    return String.valueOf(server.commandAsString("INFO", "all"));
  }

  private String info(String field) {
    return info()
        .lines()
        .filter(line -> line.startsWith(field + ":"))
        .map(line -> line.substring(field.length() + 1))
        .findFirst()
        .orElseThrow();
  }

  private static void pause(Duration time) {
    try {
      Thread.sleep(time.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  void closeClients() {
    open.parallelStream().forEach(Client::close);
    open.clear();
  }

  @Override
  public void close() {
    try (server) {
      closeClients();
    } finally {
      replicas.forEach(RedisServer::close);
    }
  }
}
