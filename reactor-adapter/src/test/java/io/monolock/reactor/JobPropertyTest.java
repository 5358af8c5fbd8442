// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.InVirtualTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Three instances trigger a job every minute, with random skews, delays and faults. */
class JobPropertyTest extends InVirtualTime {

  private static final int PERIOD = 60;
  private static final int OCCURRENCES = 20;

  private final List<Integer> runs = new ArrayList<>();
  private int running;
  private int overlaps;

  static IntStream seeds() {
    return IntStream.range(0, 40);
  }

  @BeforeEach
  void useVirtualTime() {
    VirtualTimeScheduler.set(time);
  }

  @AfterEach
  void useRealTime() {
    VirtualTimeScheduler.reset();
  }

  private Mono<Long> work(int occurrence, int seconds, boolean fails) {
    return Mono.using(
        () -> {
          runs.add(occurrence);
          overlaps += running;
          return ++running;
        },
        started -> Mono.delay(ofSeconds(seconds)).filter(done -> !fails).single(),
        started -> running--);
  }

  private void schedule(Job job, int occurrence, int second, Mono<Long> work) {
    Instant scheduled = Instant.ofEpochSecond((long) occurrence * PERIOD);
    time.schedule(
        () -> job.runAt(scheduled, ofSeconds(PERIOD), work).subscribe(null, expected -> {}),
        second,
        SECONDS);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void noOccurrenceRunsTwiceAndNoRunsOverlap(int seed) {
    Random random = new Random(seed);
    for (int instance = 0; instance < 3; instance++) {
      PartlyFailingStore store = new PartlyFailingStore(memory);
      Job job = Job.of(builder(store).build(), "report");
      int skew = random.nextInt(3 * PERIOD);
      for (int occurrence = 0; occurrence < OCCURRENCES; occurrence++) {
        int second =
            occurrence * PERIOD + skew + (random.nextInt(5) == 0 ? random.nextInt(200) : 0);
        int duration = random.nextInt(random.nextInt(5) == 0 ? 150 : 5);
        schedule(job, occurrence, second, work(occurrence, duration, random.nextInt(5) == 0));
        if (random.nextInt(6) == 0) {
          int start = second + random.nextInt(3);
          time.schedule(store::failAll, start, SECONDS);
          time.schedule(store::recover, start + random.nextInt(70), SECONDS);
        }
      }
    }

    advanceTime(Duration.ofHours(1));

    assertThat(runs).hasSizeGreaterThan(OCCURRENCES / 4).isSorted().doesNotHaveDuplicates();
    assertThat(overlaps).isZero();
    assertThat(isFree("report")).isTrue();
    assertThat(run(Job.of(otherLocker(), "report").status()).value().running()).isFalse();
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyOccurrenceOfAShortJobRunsWhileOneInstanceIsPunctual(int seed) {
    Random random = new Random(seed);
    for (int instance = 0; instance < 3; instance++) {
      Job job = Job.of(otherLocker(), "report");
      for (int occurrence = 0; occurrence < OCCURRENCES; occurrence++) {
        int delay = instance == 0 || random.nextBoolean() ? 0 : random.nextInt(5 * PERIOD);
        schedule(
            job,
            occurrence,
            occurrence * PERIOD + delay,
            work(occurrence, random.nextInt(50), false));
      }
    }

    advanceTime(Duration.ofHours(1));

    assertThat(runs).isEqualTo(IntStream.range(0, OCCURRENCES).boxed().toList());
  }
}
