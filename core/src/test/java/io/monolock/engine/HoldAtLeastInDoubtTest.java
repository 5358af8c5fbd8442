// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.replyLost;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** A release in doubt is repeated, and the repetition must also respect {@code holdAtLeast}. */
class HoldAtLeastInDoubtTest {

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void repeatedReleaseKeepsRemainderOfHoldAtLeast() {
    LockOptions options =
        LockOptions.of(Duration.ofSeconds(30)).holdAtLeast(Duration.ofMinutes(10));
    env.store.next(ACQUIRE, replyLost());
    SignalProbe<Integer> job = env.run(env.locker.withLock("job", options, lock -> Mono.just(1)));
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(job.value()).isEqualTo(1);

    env.advanceTime(Duration.ofMinutes(8));
    assertThat(env.isFree("job")).as("free before holdAtLeast is over").isFalse();
    assertThat(env.run(env.otherLocker().tryAcquire("job", options)).values).isEmpty();

    env.advanceTime(Duration.ofMinutes(2));
    assertThat(env.isFree("job")).as("free after holdAtLeast").isTrue();
  }
}
