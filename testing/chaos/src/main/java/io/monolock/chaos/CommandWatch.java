// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.AttemptWasUnparked;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import reactor.core.publisher.Mono;

/** Records which commands of a store take longer than callers in the order of arrival allow for. */
final class CommandWatch implements InvocationHandler {

  private final LockStore store;
  private final int client;
  private final Journal journal;

  private CommandWatch(LockStore store, int client, Journal journal) {
    this.store = store;
    this.client = client;
    this.journal = journal;
  }

  static LockStore of(LockStore store, int client, Journal journal) {
    return (LockStore)
        Proxy.newProxyInstance(
            LockStore.class.getClassLoader(),
            new Class<?>[] {LockStore.class},
            new CommandWatch(store, client, journal));
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] args) throws Throwable {
    Object answer;
    try {
      answer = method.invoke(store, args);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
    if (answer instanceof LockStore inMode) {
      return of(inMode, client, journal);
    }
    if (answer instanceof Mono<?> command) {
      return method.getName().equals("park") ? counted(command) : watched(command);
    }
    return answer;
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
