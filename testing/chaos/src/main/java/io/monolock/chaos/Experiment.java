// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.ClientJvm;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * One run: starts servers and clients, injects faults, ends all in order, and checks the history.
 */
final class Experiment implements AutoCloseable {

  /** The time without faults before the clients are closed, in which they reconnect. */
  private static final long CALM_MILLIS = 2_500;

  private static final Duration LONGEST_STARTUP = Duration.ofSeconds(60);
  private static final Duration LONGEST_PEACE = Duration.ofSeconds(10);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  /** A queue in which a place was left by a command that was lost ends after 6 s. */
  private static final Duration KEYS_GONE_WITHIN = Duration.ofSeconds(7);

  private static final long CLIENTS_END_WITHIN_SECONDS = 90;

  private final ChaosSettings settings;
  private final PrintWriter out;
  private final ChaosServers servers;
  private final List<ClientJvm> clients = new ArrayList<>();
  private final List<CompletableFuture<Void>> journals = new ArrayList<>();
  private final History history = new History();
  private final ExecutorService readers = Executors.newCachedThreadPool();
  private final long start;
  private long firstFault = Long.MAX_VALUE;

  private Experiment(ChaosSettings settings, PrintWriter out) {
    this.settings = settings;
    this.out = out;
    this.servers = ChaosServers.start(settings);
    this.start = System.nanoTime();
  }

  /** Runs to the end, or to the first violation that the run is looking for. */
  static ChaosResult run(ChaosSettings settings, PrintWriter out) throws InterruptedException {
    try (Experiment experiment = new Experiment(settings, out)) {
      return experiment.run();
    }
  }

  private ChaosResult run() throws InterruptedException {
    startClients();
    FaultInjector injector = new FaultInjector(servers, clients, settings.seed(), out);
    awaitFirstLock();
    RunProgress progress = new RunProgress();
    leaveInPeace(progress);
    if (progress.isOver() || !settings.topology().parks(settings.breakage())) {
      injector.run(progress::isOver);
    } else {
      injectWithCrashingClient(injector, progress);
    }
    Findings findings = progress.findings;
    if (!progress.isDecided) {
      servers.settle();
      Thread.sleep(CALM_MILLIS);
      findings = endAndCheck();
    }
    return new ChaosResult(
        start,
        history,
        findings,
        servers.lossyFailOvers(),
        injector.counts(),
        (System.nanoTime() - start) / 1e9);
  }

  private void startClients() {
    for (int number = 1; number <= settings.clients(); number++) {
      ClientJvm client =
          ClientJvm.start(
              ChaosClient.class,
              settings.topology().name(),
              servers.addressFor(number),
              "" + number,
              "" + settings.seed(),
              "" + settings.workers(),
              settings.breakage().name(),
              "" + settings.wipedVotes());
      clients.add(client);
      journals.add(CompletableFuture.runAsync(() -> read(client), readers));
    }
  }

  private void injectWithCrashingClient(FaultInjector injector, RunProgress progress)
      throws InterruptedException {
    try (ClientJvm client =
        ClientJvm.start(CrashingClient.class, settings.topology().name(), servers.addressFor(1))) {
      injector.run(progress::isOver);
      if (!client.isRunning() && client.awaitEnd() == CrashingClient.CRASHED) {
        injector.happens("crash with an attempt parked");
      }
    }
  }

  private void read(ClientJvm client) {
    Duration longest = Duration.ofSeconds(settings.seconds() + 2 * CLIENTS_END_WITHIN_SECONDS);
    for (String line = client.readLine(longest);
        !Journal.isEnd(line);
        line = client.readLine(longest)) {
      history.add(CallEvent.parse(line));
    }
  }

  private Findings endAndCheck() throws InterruptedException {
    clients.forEach(client -> client.send("close"));
    long healed = System.nanoTime();
    CompletableFuture<Void> ended =
        CompletableFuture.allOf(journals.toArray(CompletableFuture<?>[]::new));
    ended.orTimeout(CLIENTS_END_WITHIN_SECONDS, TimeUnit.SECONDS).join();
    List<String> left = keysLeft();
    out.printf("Clients ended in %d ms%n", Duration.ofNanos(System.nanoTime() - healed).toMillis());
    return checker().finished(history, left, System.nanoTime());
  }

  /** The run's time starts here, so that slowly starting clients do not use it up. */
  private void awaitFirstLock() throws InterruptedException {
    while (history.held().isEmpty()
        && journals.stream().noneMatch(CompletableFuture::isDone)
        && System.nanoTime() - start < LONGEST_STARTUP.toNanos()) {
      Thread.sleep(5);
    }
  }

  /** At first nothing fails for a while, and callers are served in the order of arrival. */
  private void leaveInPeace(RunProgress progress) throws InterruptedException {

    long end = System.nanoTime() + LONGEST_PEACE.toNanos();
    while (!progress.isOver() && System.nanoTime() - end < 0) {
      Thread.sleep(5);
    }
    firstFault = System.nanoTime();
  }

  private Checker checker() {
    return new Checker(servers.lossyFailOvers(), settings.topology().longestTtl(), firstFault);
  }

  private List<String> keysLeft() throws InterruptedException {
    long end = System.nanoTime() + KEYS_GONE_WITHIN.toNanos();
    List<String> left = locks();
    while (!left.isEmpty() && System.nanoTime() - end < 0) {
      Thread.sleep(20);
      left = locks();
    }
    return left;
  }

  private List<String> locks() {
    Set<String> locked = settings.topology().allKeys();
    return servers.keys().stream().filter(key -> locked.contains(Checker.lockOf(key))).toList();
  }

  @Override
  public void close() {
    clients.forEach(ClientJvm::close);
    servers.close();
    readers.shutdownNow();
  }

  /** Decides when the run is over; checks for violations from time to time. */
  private final class RunProgress {

    private final long end = System.nanoTime() + Duration.ofSeconds(settings.seconds()).toNanos();
    private long nextCheck = start + CHECK_INTERVAL.toNanos();
    private Findings findings = Findings.NONE;
    private boolean isDecided;

    boolean isOver() {
      long now = System.nanoTime();
      if (!isDecided && now - nextCheck > 0) {
        findings = checker().soFar(history);
        isDecided = findings.violations().stream().anyMatch(settings::looksFor);
        // the longer a check takes, the rarer
        long took = System.nanoTime() - now;
        nextCheck = System.nanoTime() + CHECK_INTERVAL.toNanos() + 20 * took;
      }
      return isDecided || now - end > 0 || journals.stream().anyMatch(CompletableFuture::isDone);
    }
  }
}
