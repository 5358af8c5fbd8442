// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import java.util.stream.IntStream;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** A client JVM: a locker and its workers. Runs until it reads a line or its input ends. */
public final class ChaosClient {

  private static final BufferedReader INPUT =
      new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
  private static final Duration TIMEOUT = Duration.ofSeconds(40);

  private final CountDownLatch stopped = new CountDownLatch(1);
  private final Journal journal = Journal.open();
  private final Scheduler timer = Schedulers.newSingle("chaos-timer", true);
  private final HandleWatcher watcher = HandleWatcher.start(journal, timer);

  private ChaosClient() {}

  /**
   * Runs the workers.
   *
   * @param args the topology, the server address, the number of this client, the seed, the number
   *     of workers, the injected bug, and whether quorum members that lost data vote immediately
   * @throws IOException if the input cannot be read
   * @throws InterruptedException never
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    ChaosTopology topology = ChaosTopology.valueOf(args[0]);
    new ChaosClient()
        .run(
            topology,
            ClientStore.of(topology, args[1], Boolean.parseBoolean(args[6])),
            Integer.parseInt(args[2]),
            Long.parseLong(args[3]),
            Integer.parseInt(args[4]),
            InjectedBug.valueOf(args[5]));
    System.exit(0);
  }

  private void run(
      ChaosTopology topology,
      ClientStore client,
      int number,
      long seed,
      int workers,
      InjectedBug bug)
      throws IOException, InterruptedException {
    LockStore store =
        switch (bug) {
          case NONE, DEADLINE -> client.store();
          case TOKEN -> ReleaseWithoutToken.of(client.store());
          case MARK, LIMIT, EXPIRY, DOOR, PLACE -> BrokenSharingStore.of(client, bug);
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(SlowCommandRecorder.of(store, number, journal))
            .timer(timer)
            .observer(new WaitingObserver(journal))
            .commandTimeout(commandTimeout(number))
            .build();
    List<Function<Random, CallPlan>> plans =
        new ArrayList<>(
            Collections.nCopies(workers, random -> CallPlan.random(random, topology, bug)));
    if (topology.parksAttempts(bug)) {
      plans.add(random -> CallPlan.parking(random, ChaosTopology.FAIR_KEY, CallPlan.PARKING_FAIR));
      plans.add(
          random ->
              CallPlan.parking(random, ChaosTopology.SEMAPHORE_KEY, CallPlan.PARKING_PERMITS));
    }
    List<Thread> threads =
        IntStream.rangeClosed(1, plans.size())
            .mapToObj(
                worker ->
                    new Thread(
                        new ChaosWorker(
                            number + "-" + worker,
                            new Random(seed * 1_000_003 + number * 1_009L + worker),
                            locker,
                            plans.get(worker - 1),
                            bug,
                            journal,
                            watcher,
                            () -> stopped.getCount() == 0),
                        "chaos-worker-" + worker))
            .toList();
    threads.forEach(Thread::start);
    awaitLine();
    // close while the workers still have calls in flight
    stopped.countDown();
    RecordingSubscriber<Void> closer =
        new RecordingSubscriber<>(journal, number + "-close", "close", false);
    locker.close().subscribe(closer);
    var unused = closer.await(TIMEOUT);
    for (Thread thread : threads) {
      thread.join(TIMEOUT.toMillis());
    }
    client.shutDown();
    journal.end();
    awaitLine();
  }

  /** Attempts are parked only with a timeout of 2 s or more, so a run has clients of both kinds. */
  private static Duration commandTimeout(int number) {
    return Duration.ofMillis(number % 3 == 1 ? 700 : 2_000);
  }

  private static void awaitLine() throws IOException {
    var unused = INPUT.readLine();
  }
}
