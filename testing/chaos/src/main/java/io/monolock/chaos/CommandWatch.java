// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.AttemptWasUnparked;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import reactor.core.publisher.Mono;

/** Records which commands of a store take longer than callers in the order of arrival allow for. */
final class CommandWatch implements CommandInterceptor {

  private final int client;
  private final Journal journal;

  private CommandWatch(int client, Journal journal) {
    this.client = client;
    this.journal = journal;
  }

  static LockStore of(LockStore store, int client, Journal journal) {
    return CommandInterceptor.around(store, new CommandWatch(client, journal));
  }

  @Override
  public Mono<?> intercept(String operation, Mono<?> command) {
    return operation.equals("park") ? counted(command) : watched(command);
  }

  /** A parked attempt is slow by design, and excuses nothing. */
  private Mono<?> counted(Mono<?> attempt) {
    return attempt
        .doOnNext(grant -> unparked(grant instanceof Grant.Granted ? "granted" : "refused"))
        .doOnError(e -> unparked("failed"));
  }

  private void unparked(String outcome) {
    journal.add(new AttemptWasUnparked(System.nanoTime(), client + "-parked", outcome));
  }

  private Mono<?> watched(Mono<?> command) {
    return Mono.defer(
        () -> {
          long sent = System.nanoTime();
          return command.doFinally(end -> ended(sent));
        });
  }

  private void ended(long sent) {
    long now = System.nanoTime();
    if (now - sent > TurnCheck.UNDER_WAY) {
      journal.add(new CommandWasSlow(now, client + "-command", sent));
    }
  }
}
