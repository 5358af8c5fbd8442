// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.ClientJvm;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** One run: starts servers and clients, injects faults, shuts down, and checks the history. */
final class Experiment implements AutoCloseable {

  /** The fault-free time before the clients are closed, which lets them reconnect. */
  private static final long RECOVERY_MILLIS = 2_500;

  private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration MAX_FAULT_FREE_TIME = Duration.ofSeconds(10);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  /** A queue with a stale entry from a lost command expires after 6 s. */
  private static final Duration KEY_CLEANUP_TIMEOUT = Duration.ofSeconds(7);

  private static final long SHUTDOWN_TIMEOUT_SECONDS = 90;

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
    runWithoutFaults(progress);
    if (progress.isOver() || !settings.topology().parksAttempts(settings.bug())) {
      injector.run(progress::isOver);
    } else {
      injectWithCrashingClient(injector, progress);
    }
    Findings findings = progress.findings;
    if (!progress.foundViolation) {
      servers.settle();
      Thread.sleep(RECOVERY_MILLIS);
      findings = shutDownAndCheck();
    }
    return new ChaosResult(
        start,
        history,
        findings,
        servers.lossyFailovers(),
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
              settings.bug().name(),
              "" + settings.wipedVotes());
      clients.add(client);
      journals.add(CompletableFuture.runAsync(() -> readJournal(client), readers));
    }
  }

  private void injectWithCrashingClient(FaultInjector injector, RunProgress progress)
      throws InterruptedException {
    try (ClientJvm client =
        ClientJvm.start(CrashingClient.class, settings.topology().name(), servers.addressFor(1))) {
      injector.run(progress::isOver);
      if (!client.isRunning() && client.awaitEnd() == CrashingClient.CRASH_EXIT_CODE) {
        injector.report("crash with an attempt parked");
      }
    }
  }

  private void readJournal(ClientJvm client) {
    Duration timeout = Duration.ofSeconds(settings.seconds() + 2 * SHUTDOWN_TIMEOUT_SECONDS);
    for (String line = client.readLine(timeout);
        !Journal.isEnd(line);
        line = client.readLine(timeout)) {
      history.add(CallEvent.parse(line));
    }
  }

  private Findings shutDownAndCheck() throws InterruptedException {
    clients.forEach(client -> client.send("close"));
    long shutdownStart = System.nanoTime();
    CompletableFuture<Void> ended =
        CompletableFuture.allOf(journals.toArray(CompletableFuture<?>[]::new));
    ended.orTimeout(SHUTDOWN_TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
    List<String> left = keysLeft();
    out.printf(
        Locale.ROOT,
        "Clients ended in %d ms%n",
        Duration.ofNanos(System.nanoTime() - shutdownStart).toMillis());
    return checker().checkComplete(history, left, System.nanoTime());
  }

  /** The run's time starts here, so that slowly starting clients do not use it up. */
  private void awaitFirstLock() throws InterruptedException {
    while (history.held().isEmpty()
        && journals.stream().noneMatch(CompletableFuture::isDone)
        && System.nanoTime() - start < STARTUP_TIMEOUT.toNanos()) {
      Thread.sleep(5);
    }
  }

  /** Starts with a fault-free phase, in which FIFO order is checked. */
  private void runWithoutFaults(RunProgress progress) throws InterruptedException {

    long end = System.nanoTime() + MAX_FAULT_FREE_TIME.toNanos();
    while (!progress.isOver() && System.nanoTime() - end < 0) {
      Thread.sleep(5);
    }
    firstFault = System.nanoTime();
  }

  private Checker checker() {
    return new Checker(servers.lossyFailovers(), settings.topology().longestTtl(), firstFault);
  }

  private List<String> keysLeft() throws InterruptedException {
    long end = System.nanoTime() + KEY_CLEANUP_TIMEOUT.toNanos();
    List<String> left = existingLockKeys();
    while (!left.isEmpty() && System.nanoTime() - end < 0) {
      Thread.sleep(20);
      left = existingLockKeys();
    }
    return left;
  }

  private List<String> existingLockKeys() {
    Set<String> locked = settings.topology().allKeys();
    return servers.keys().stream().filter(key -> locked.contains(Checker.lockKeyOf(key))).toList();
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
    private boolean foundViolation;

    boolean isOver() {
      long now = System.nanoTime();
      if (!foundViolation && now - nextCheck > 0) {
        findings = checker().checkPartial(history);
        foundViolation = findings.violations().stream().anyMatch(settings::endsRun);
        // slow checks run less often
        long took = System.nanoTime() - now;
        nextCheck = System.nanoTime() + CHECK_INTERVAL.toNanos() + 20 * took;
      }
      return foundViolation
          || now - end > 0
          || journals.stream().anyMatch(CompletableFuture::isDone);
    }
  }
}
