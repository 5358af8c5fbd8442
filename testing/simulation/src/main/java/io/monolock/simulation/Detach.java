// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Call.Kind;
import io.monolock.simulation.check.Handle;
import java.time.Duration;

/**
 * Continues a lock in another process: the giver reads the token, waits for {@code true} from
 * {@code releaseAndKeepFor}, and only then lets the receiver attach. No other caller learns the
 * token.
 */
final class Detach {

  private Detach() {}

  static void start(OperationContext giver) {
    CallOptions drawn = giver.callOptions();
    CallOptions callOptions =
        drawn.options().token().isEmpty()
            ? drawn
            : new CallOptions(drawn.options().token(giver.random().token()), drawn.longestPause());
    giver.take(
        Kind.ACQUIRE,
        giver.keys(),
        callOptions,
        handle -> giver.use(handle, () -> give(giver, handle)));
  }

  private static void give(OperationContext giver, Handle handle) {
    SeededRandom random = giver.random();
    String token = handle.lock().token();
    if (random.oneIn(20)) {
      giver.releaseHandle(handle, () -> {});
    }
    Duration time = random.pick(giver.swarm().ttls());
    giver.subscribe(
        giver.releaseAndKeepFor(handle, time).retry(random.below(3)),
        kept -> {
          if (kept) {
            giver.checker().detached(handle);
            giver.inAnyProcess(
                random.duration(10_000, time.toNanos()),
                receiver -> receive(receiver, handle, token));
          }
        });
  }

  private static void receive(OperationContext receiver, Handle given, String token) {
    Duration ttl = receiver.random().pick(receiver.swarm().ttls());
    receiver.attach(
        given,
        given.options().ttl(ttl).token(token),
        handle ->
            receiver.use(
                handle,
                () -> {
                  if (receiver.random().oneIn(4)) {
                    give(receiver, handle);
                  } else {
                    receiver.finishWith(handle);
                  }
                }));
  }
}
