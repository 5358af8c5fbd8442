// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Contender;
import java.time.Duration;
import java.util.List;
import java.util.function.IntFunction;

/** The workloads that a client process can run. */
public enum Workloads {
  /** Arguments: a {@link ContentionPattern} and the hold time. */
  CONTENTION,
  /** Argument: the number of callers, each with its own key. */
  FREE_KEYS,
  /** Argument: the number of callers of one key. */
  HOT_KEY,
  /** Arguments: the number of waiters and the key. */
  WAIT,
  /** Arguments: the number of instances and of callers in each. */
  BACKLOG,
  /** Arguments: the number of locks, the key prefix and the number of keys. */
  KEEP;

  /** Creates the workload; {@code clients} returns a separate client for each index. */
  Workload create(IntFunction<Contender> clients, List<String> words) {
    Contender client = clients.apply(0);
    return switch (this) {
      case CONTENTION ->
          new ContendingInstances(
              clients, ContentionPattern.valueOf(words.get(0)), Duration.parse(words.get(1)));
      case FREE_KEYS -> new FreeKeys(client, number(words, 0), 1);
      case HOT_KEY -> new HotKey(client, number(words, 0));
      case WAIT -> new WaitingCallers(client, number(words, 0), words.get(1));
      case BACKLOG -> new SemaphoreBacklog(clients, number(words, 0), number(words, 1));
      case KEEP -> new KeptLocks(client, number(words, 0), words.get(1), number(words, 2));
    };
  }

  private static int number(List<String> words, int index) {
    return Integer.parseInt(words.get(index));
  }
}
