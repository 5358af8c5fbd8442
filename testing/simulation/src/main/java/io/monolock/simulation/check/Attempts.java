// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Entry;
import io.monolock.simulation.world.Server;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The attempts of all lockers, except parked ones, whose refusals and failures reach no waiter. */
final class Attempts {

  private final Map<Instance, List<Attempt>> byInstance = new HashMap<>();
  private final Map<String, Attempt> latestByToken = new HashMap<>();

  void add(Attempt attempt, String token) {
    byInstance.computeIfAbsent(attempt.call.instance, first -> new ArrayList<>()).add(attempt);
    latestByToken.put(token, attempt);
  }

  void onRefusedBy(Server server, Command command) {
    Attempt attempt =
        latestByToken.get(command.next().isEmpty() ? command.token() : command.next());
    for (String key : command.keys().asList()) {
      Entry entry = server.data().get(key);
      if (attempt != null && entry != null) {
        entry.shares().forEach(share -> attempt.holders.add(share.token()));
      }
    }
  }

  /** See {@link Attempt#isFromQueueOf}. */
  List<Attempt> ofQueue(Call call) {
    return byInstance.getOrDefault(call.instance, List.of()).stream()
        .filter(attempt -> attempt.isFromQueueOf(call))
        .toList();
  }

  /**
   * Returns whether an attempt of a call's queue may have failed since the last timely response.
   */
  boolean mayBeFailing(Call call, long now) {
    List<Attempt> attempts = ofQueue(call);
    long answeredAt =
        attempts.stream()
            .filter(attempt -> attempt.endedAt() <= now && !attempt.mayHaveFailed(now))
            .mapToLong(attempt -> attempt.sentAt)
            .max()
            .orElse(-1);
    return attempts.stream()
        .anyMatch(attempt -> attempt.mayHaveFailed(now) && attempt.endedAt() >= answeredAt);
  }
}
