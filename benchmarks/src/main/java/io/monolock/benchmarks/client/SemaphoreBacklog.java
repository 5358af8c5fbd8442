// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Contender;
import io.monolock.benchmarks.contender.LockType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntFunction;
import reactor.core.publisher.Mono;

/** Many callers on many clients that loop over slow jobs, so that nearly all wait for a permit. */
final class SemaphoreBacklog extends IdleWorkload {

  private static final int MEAN_JOB_MILLIS = 500;

  private final IntFunction<Contender> clients;
  private final int instances;
  private final int callersPerInstance;
  private final List<String> keys = List.of("backlog:" + Long.toHexString(System.nanoTime()));

  SemaphoreBacklog(IntFunction<Contender> clients, int instances, int callersPerInstance) {
    this.clients = clients;
    this.instances = instances;
    this.callersPerInstance = callersPerInstance;
  }

  @Override
  public void start() {
    Mono<Long> job = Mono.defer(() -> Mono.delay(jobTime()));
    for (int caller = 0; caller < instances * callersPerInstance; caller++) {
      Contender client = clients.apply(caller % instances);
      subscriptions.add(client.withLock(LockType.JOB_PERMIT, keys, caller, job).repeat().then());
    }
  }

  private static Duration jobTime() {
    return Duration.ofMillis(
        MEAN_JOB_MILLIS / 2 + ThreadLocalRandom.current().nextInt(MEAN_JOB_MILLIS));
  }
}
