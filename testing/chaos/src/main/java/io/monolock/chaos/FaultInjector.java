// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.ClientJvm;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/** Makes servers, connections and clients fail at random, with one or several faults at a time. */
final class FaultInjector {

  private final List<NamedProxy> proxies;
  private final List<ClientJvm> clients;
  private final List<Fault> faults = new ArrayList<>();
  private final Random random;
  private final PrintWriter out;
  private final long start = System.nanoTime();
  private final Map<String, Integer> counts = new TreeMap<>();
  private final PriorityQueue<ScheduledHeal> scheduledHeals =
      new PriorityQueue<>(Comparator.comparingLong(ScheduledHeal::at));
  private final Deque<Fault> shuffled = new ArrayDeque<>();

  FaultInjector(ChaosServers servers, List<ClientJvm> clients, long seed, PrintWriter out) {
    this.proxies = servers.proxies();
    this.clients = clients;
    this.random = new Random(seed);
    this.out = out;
    faults.addAll(servers.faults());
    faults.addAll(NetworkFaults.of(proxies));
    faults.add(FaultInjector::pauseClient);
  }

  private record ScheduledHeal(long at, Runnable heal) {}

  /** Injects faults until the run is over, then ends all of them. */
  void run(BooleanSupplier isOver) throws InterruptedException {
    while (!isOver.getAsBoolean()) {
      nextFault().begin(this, random.nextInt(proxies.size()), randomMillis(50, 1_200));
      long next = System.nanoTime() + randomMillis(150, 900).toNanos();
      while (!isOver.getAsBoolean() && System.nanoTime() - next < 0) {
        heal(System.nanoTime());
        Thread.sleep(5);
      }
    }
    healAll();
  }

  /** Ends all faults of clients and connections. */
  void healAll() {
    heal(Long.MAX_VALUE);
    proxies.forEach(proxy -> proxy.proxy().reset());
    log("all faults end");
  }

  /** Returns how often each kind of fault was injected. */
  Map<String, Integer> counts() {
    return counts;
  }

  /** Reports an instantaneous fault. */
  void report(String description) {
    report(description, description);
  }

  /**
   * Reports an instantaneous fault.
   *
   * @param kind the name under which it is counted
   */
  void report(String kind, String description) {
    counts.merge(kind, 1, Integer::sum);
    log(description);
  }

  /** Reports a fault with a duration. */
  void reportStart(String description, String target, Duration time) {
    report(description, description + target + ", for " + time.toMillis() + " ms");
  }

  void healAfter(Duration time, Runnable heal) {
    scheduledHeals.add(new ScheduledHeal(System.nanoTime() + time.toNanos(), heal));
  }

  Duration randomMillis(int min, int max) {
    return Duration.ofMillis(min + random.nextInt(max - min + 1));
  }

  void log(String description) {
    out.printf(Locale.ROOT, "%7.2f s  %s%n", (System.nanoTime() - start) / 1e9, description);
    out.flush();
  }

  private void pauseClient(int number, Duration time) {
    int index = number % clients.size();
    reportStart("pause a client", " " + (index + 1), time);
    ClientJvm client = clients.get(index);
    client.pause();
    healAfter(time, client::resume);
  }

  private void heal(long now) {
    for (ScheduledHeal next = scheduledHeals.peek();
        next != null && next.at() < now;
        next = scheduledHeals.peek()) {
      scheduledHeals.remove();
      next.heal().run();
    }
  }

  /** Uses every fault once before repeating any. */
  private Fault nextFault() {
    if (shuffled.isEmpty()) {
      List<Fault> all = new ArrayList<>(faults);
      Collections.shuffle(all, random);
      shuffled.addAll(all);
    }
    return shuffled.remove();
  }
}
