// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Contender;
import io.monolock.benchmarks.contender.LockType;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Callers on several clients that acquire, hold and release the same keys in a loop. An operation
 * is an acquisition, and its time is the wait for the lock.
 */
final class ContendingInstances implements Workload {

  private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(20);

  private final ContentionPattern pattern;
  private final Duration holdTime;
  private final List<Instance> instances;
  private final List<KeyUsage> usage;
  // Fresh keys keep leftovers of the previous round out of this one.
  private final String keyPrefix = "contended:" + Long.toHexString(System.nanoTime()) + ":";
  private final WindowStatistics statistics = new WindowStatistics();
  private CompletableFuture<?> callers = new CompletableFuture<>();
  private volatile boolean stopped;

  private record Instance(Contender client, LongAdder acquisitions) {}

  ContendingInstances(
      IntFunction<Contender> clients, ContentionPattern pattern, Duration holdTime) {
    this.pattern = pattern;
    this.holdTime = holdTime;
    instances =
        IntStream.range(0, pattern.instances())
            .mapToObj(index -> new Instance(clients.apply(index), new LongAdder()))
            .toList();
    usage =
        Stream.generate(() -> new KeyUsage(pattern.capacity(), System::nanoTime))
            .limit(pattern.keyCount())
            .toList();
  }

  @Override
  public void start() {
    int count = instances.size() * pattern.callersPerInstance();
    callers = Flux.range(1, count).flatMap(this::loop, count).then().toFuture();
  }

  private Flux<?> loop(int caller) {
    Instance instance = instances.get(caller % instances.size());
    return Mono.defer(() -> lockOnce(instance, caller).then())
        .doOnError(statistics::failed)
        .onErrorResume(e -> Mono.delay(PAUSE_AFTER_FAILURE).then())
        .repeat(() -> !stopped);
  }

  private Mono<?> lockOnce(Instance instance, int caller) {
    LockType type = pattern.nextType();
    List<Integer> keys = pattern.nextKeys(caller);
    long requestedAt = System.nanoTime();
    Mono<Long> body =
        Mono.using(
            () -> {
              statistics.done(System.nanoTime() - requestedAt);
              instance.acquisitions.increment();
              keys.forEach(key -> usage.get(key).enter(type));
              return keys;
            },
            held -> Mono.delay(holdTime),
            held -> held.forEach(key -> usage.get(key).leave(type)));
    return instance.client.withLock(
        type, keys.stream().map(key -> keyPrefix + key).toList(), caller, body);
  }

  @Override
  public void begin() {
    statistics.begin();
    instances.forEach(instance -> instance.acquisitions.reset());
    usage.forEach(KeyUsage::beginWindow);
  }

  @Override
  public void end() {
    statistics.end();
    var counts =
        instances.stream().mapToLong(instance -> instance.acquisitions.sum()).summaryStatistics();
    double utilization = usage.stream().mapToDouble(KeyUsage::utilization).average().orElseThrow();
    sample()
        .with(Metric.IN_USE, 100 * utilization)
        .with(Metric.SMALLEST_SHARE, 100.0 * counts.getMin() / counts.getSum())
        .with(
            Metric.VIOLATIONS, usage.stream().mapToDouble(key -> (double) key.violations()).sum());
  }

  @Override
  public Sample sample() {
    return statistics.sample();
  }

  /** Lets the callers finish first, because a cancelled Redisson call can keep querying Redis. */
  @Override
  public void stop() {
    stopped = true;
    Mono.fromFuture(callers).timeout(DRAIN_TIMEOUT, Mono.empty()).block();
  }
}
