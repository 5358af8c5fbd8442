// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.jmh;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/** Measures what a held lock adds to each step of a coroutine. One acquisition covers a batch. */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@OperationsPerInvocation(CoroutineBenchmark.BATCH)
@Fork(2)
@Warmup(iterations = 3, time = 1, timeUnit = TimeUnit.SECONDS)
@Measurement(iterations = 5, time = 1, timeUnit = TimeUnit.SECONDS)
@SuppressWarnings("NullAway.Init") // set by JMH
public class CoroutineBenchmark {

  static final int BATCH = 100_000;

  @Param({"false", "true"})
  boolean locked;

  private ReactiveLocker locker;
  private CoroutineWorkloads workloads;

  /** Creates a locker in memory. */
  @Setup
  public void open() {
    locker = ReactiveLocker.create(InMemoryLockStore.create());
    workloads = new CoroutineWorkloads(locked ? locker : null);
  }

  /** Suspends and resumes a coroutine on its own thread. */
  @Benchmark
  public void resumption() {
    workloads.resume(BATCH);
  }

  /**
   * Passes an element from a flow to its collector.
   *
   * @return the number of elements
   */
  @Benchmark
  public int flowElement() {
    return workloads.collect(BATCH);
  }

  /** Closes the locker. */
  @TearDown
  public void close() {
    locker.close().block();
  }
}
