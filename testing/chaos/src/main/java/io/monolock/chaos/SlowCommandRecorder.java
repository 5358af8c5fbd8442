// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.AttemptWasUnparked;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import reactor.core.publisher.Mono;

/** Records slow commands, which excuse a FIFO violation, and the outcomes of parked attempts. */
final class SlowCommandRecorder implements CommandInterceptor {

  private final int client;
  private final Journal journal;

  private SlowCommandRecorder(int client, Journal journal) {
    this.client = client;
    this.journal = journal;
  }

  static LockStore of(LockStore store, int client, Journal journal) {
    return CommandInterceptor.around(store, new SlowCommandRecorder(client, journal));
  }

  @Override
  public Mono<?> intercept(String operation, Mono<?> command) {
    return operation.equals("park") ? recordOutcome(command) : recordIfSlow(command);
  }

  /** A parked attempt is slow by design, so it excuses no violation. */
  private Mono<?> recordOutcome(Mono<?> attempt) {
    return attempt
        .doOnNext(grant -> onUnparked(grant instanceof Grant.Granted ? "granted" : "refused"))
        .doOnError(e -> onUnparked("failed"));
  }

  private void onUnparked(String outcome) {
    journal.add(new AttemptWasUnparked(System.nanoTime(), client + "-parked", outcome));
  }

  private Mono<?> recordIfSlow(Mono<?> command) {
    return Mono.defer(
        () -> {
          long sent = System.nanoTime();
          return command.doFinally(end -> onCommandEnded(sent));
        });
  }

  private void onCommandEnded(long sent) {
    long now = System.nanoTime();
    if (now - sent > FifoCheck.ROUND_TRIP_NANOS) {
      journal.add(new CommandWasSlow(now, client + "-command", sent));
    }
  }
}
