// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

class WeightThrottleTest {

  private final WeightThrottle throttle = new WeightThrottle();
  private final List<Sinks.One<Boolean>> sent = new ArrayList<>();

  private CompletableFuture<Boolean> call(int slot, long weight) {
    Mono<Boolean> call =
        Mono.defer(
            () -> {
              Sinks.One<Boolean> reply = Sinks.one();
              sent.add(reply);
              return reply.asMono();
            });
    return throttle.limit(slot, weight, call).toFuture();
  }

  @Test
  void callsBeyondTheBoundWaitInOrderAndOnlyForTheirOwnSlot() {
    var first = call(1, 1_000_000);
    var waiting = List.of(call(1, 40_000), call(1, 24_000), call(1, 24_000), call(1, 2));
    assertThat(sent).hasSize(1);
    assertThat(call(2, 40_000)).isNotDone();
    assertThat(sent).hasSize(2);

    sent.get(0).tryEmitValue(true);

    assertThat(first).isCompletedWithValue(true);
    assertThat(sent).hasSize(4);
    sent.get(2).tryEmitValue(false);
    assertThat(waiting.get(0)).isCompletedWithValue(false);
    assertThat(sent).hasSize(6);
  }

  @Test
  void cancelledCallCountsUntilReplyArrives() {
    call(1, 40_000).cancel(false);
    var next = call(1, 40_000);
    assertThat(sent).hasSize(1);

    sent.get(0).tryEmitValue(true);
    sent.get(1).tryEmitValue(true);

    assertThat(next).isCompletedWithValue(true);
  }

  @Test
  void waitingCallsFailUnsentInAnOutageButNotAfterARejection() {
    var calls = List.of(call(1, 40_000), call(1, 40_000), call(1, 40_000));

    sent.get(0).tryEmitError(new StoreFailure(Reason.MISUSE, false, "rejected", null));
    sent.get(1).tryEmitError(new StoreFailure(Reason.UNKNOWN_OUTCOME, true, "disconnected", null));

    assertThat(sent).hasSize(2);
    assertThat(calls.get(2).handle((value, error) -> error).join())
        .isInstanceOfSatisfying(
            StoreFailure.class,
            failure -> assertThat(failure.isTransient() && !failure.isInDoubt()).isTrue());
  }
}
