// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs two actions concurrently for many rounds, with a random offset between their start times, to
 * expose race conditions.
 *
 * <pre>{@code
 * Race.run(
 *     1_000,
 *     () -> {
 *       Account account = new Account(1);
 *       return Race.between(account::withdraw, account::close)
 *           .thenCheck(() -> assertThat(account.balance()).isNotNegative());
 *     });
 * }</pre>
 *
 * <p>Either action may start first. Offsets are distributed logarithmically up to about one
 * millisecond. A seed reproduces the offsets, but not the thread scheduling.
 */
public final class Race {

  private static final long TIMEOUT_SECONDS = 30;
  private static final int MAX_OFFSET_LOG2_NANOS = 20;

  private final ExecutorService threads = Executors.newFixedThreadPool(2, Race::thread);
  private final int rounds;
  private final long seed;
  private final Random random;

  private Race(int rounds, long seed) {
    this.rounds = rounds;
    this.seed = seed;
    this.random = new Random(seed);
  }

  /** A racing action or a final check. */
  @FunctionalInterface
  public interface Action {

    /**
     * Runs the action.
     *
     * @throws Exception to fail the race
     */
    void run() throws Exception;
  }

  /**
   * One round of a race.
   *
   * @param first the first thread's action
   * @param second the second thread's action
   * @param check the assertion to run on the calling thread after both actions finish
   */
  public record Round(Action first, Action second, Action check) {

    /**
     * Replaces the check.
     *
     * @param check the assertion to run after both actions finish
     * @return the round with that check
     */
    public Round thenCheck(Action check) {
      return new Round(first, second, check);
    }
  }

  /**
   * Describes a round without a check.
   *
   * @param first the first thread's action
   * @param second the second thread's action
   * @return the round
   */
  public static Round between(Action first, Action second) {
    return new Round(first, second, () -> {});
  }

  /**
   * Runs a race with a new seed.
   *
   * @param rounds the number of rounds, 1 or more
   * @param each prepares each round on the calling thread
   * @throws AssertionError if a round fails or an action exceeds 30 seconds; the message includes
   *     the round, offset and seed
   */
  public static void run(int rounds, Callable<Round> each) {
    run(rounds, System.nanoTime(), each);
  }

  /**
   * Runs a race with a fixed seed.
   *
   * @param rounds the number of rounds, 1 or more
   * @param seed the seed, for example from a failure message
   * @param each prepares each round on the calling thread
   * @throws AssertionError as {@link #run(int, Callable)} does
   */
  public static void run(int rounds, long seed, Callable<Round> each) {
    if (rounds < 1) {
      throw new IllegalArgumentException("rounds must be 1 or more, was " + rounds);
    }
    Race race = new Race(rounds, seed);
    try {
      for (int number = 1; number <= rounds; number++) {
        race.runRound(number, each);
      }
    } finally {
      race.threads.shutdownNow();
    }
  }

  private void runRound(int number, Callable<Round> each) {
    long offset = nextOffset();
    try {
      Round round = each.call();
      raceOnce(round, offset);
      round.check().run();
    } catch (Exception | AssertionError e) {
      String message =
          String.format(
              Locale.ROOT,
              "Round %d of %d failed, second action %d ns after the first, seed %d",
              number,
              rounds,
              offset,
              seed);
      throw new AssertionError(message, e);
    }
  }

  private void raceOnce(Round round, long offset) throws Exception {
    StartBarrier barrier = new StartBarrier();
    Future<?> first = threads.submit(() -> start(round.first(), barrier, -offset));
    Future<?> second = threads.submit(() -> start(round.second(), barrier, offset));
    Throwable failure = failureOf(first);
    Throwable other = failureOf(second);
    if (failure == null) {
      failure = other;
    } else if (other != null) {
      failure.addSuppressed(other);
    }
    if (failure != null) {
      throw new ExecutionException(failure);
    }
  }

  private static @Nullable Void start(Action action, StartBarrier barrier, long delay)
      throws Exception {
    barrier.await(delay);
    action.run();
    return null;
  }

  /** Makes both threads wait for each other and then for their offset from a common start time. */
  private static final class StartBarrier {

    private final AtomicInteger notArrived = new AtomicInteger(2);
    private volatile long start;

    @SuppressWarnings("ThreadPriorityCheck")
    void await(long delay) {
      if (notArrived.decrementAndGet() == 0) {
        start = System.nanoTime();
        notArrived.decrementAndGet();
      }
      // yield, so that either thread can go first even if they share one processor
      while (notArrived.get() >= 0 || System.nanoTime() - start < delay) {
        Thread.yield();
      }
    }
  }

  private static @Nullable Throwable failureOf(Future<?> action) throws InterruptedException {
    try {
      var unused = action.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
      return null;
    } catch (ExecutionException e) {
      return e.getCause();
    } catch (TimeoutException e) {
      return e;
    }
  }

  private long nextOffset() {
    long magnitude = (long) Math.pow(2, random.nextDouble() * MAX_OFFSET_LOG2_NANOS);
    return random.nextBoolean() ? magnitude : -magnitude;
  }

  private static Thread thread(Runnable task) {
    Thread thread = new Thread(task, "monolock-race");
    thread.setDaemon(true);
    return thread;
  }
}
