// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import java.time.Duration;
import reactor.core.publisher.Mono;

/**
 * A client JVM that competes for a fair lock and halts while it has an attempt parked. It keeps no
 * journal: the other clients must keep their guarantees, and nothing may be left behind.
 */
public final class CrashingClient {

  /** The exit code of the crash. */
  static final int CRASH_EXIT_CODE = 42;

  /** Long enough for the attempt to reach the server. */
  private static final Duration CRASH_DELAY = Duration.ofMillis(5);

  private CrashingClient() {}

  /**
   * Runs until the crash.
   *
   * @param args the topology and the address of its servers
   */
  public static void main(String[] args) {
    ChaosTopology topology = ChaosTopology.valueOf(args[0]);
    LockStore store = ClientStore.of(topology, args[1], false).store();
    ReactiveLocker locker =
        ReactiveLocker.builder(CommandInterceptor.around(store, CrashingClient::crashIfParked))
            .build();
    locker
        .withLock(ChaosTopology.FAIR_KEY, CallPlan.PARKING_FAIR, lock -> Mono.empty())
        .onErrorComplete()
        .then(Mono.delay(Duration.ofMillis(10)))
        .repeat()
        .blockLast();
  }

  private static Mono<?> crashIfParked(String operation, Mono<?> command) {
    if (!operation.equals("park")) {
      return command;
    }
    Mono<Object> crash = Mono.delay(CRASH_DELAY).then(Mono.fromRunnable(CrashingClient::halt));
    return Mono.firstWithSignal(command, crash);
  }

  private static void halt() {
    Runtime.getRuntime().halt(CRASH_EXIT_CODE);
  }
}
