// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.aop.LockedAutoConfiguration;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.FixedDelayTask;
import org.springframework.scheduling.config.IntervalTask;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import reactor.test.scheduler.VirtualTimeScheduler;

/** A minimum hold alone spaces the calls of instances that started at different times. */
class MinimumHoldTest {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final InMemoryLockStore store = InMemoryLockStore.create(time);
  private final List<AnnotationConfigApplicationContext> instances = new ArrayList<>();
  private final List<Long> starts = new ArrayList<>();

  private record Trigger(long second, IntervalTask task) {}

  @EnableScheduling
  class FixedRate {
    @Scheduled(fixedRateString = "10m")
    @Locked(key = "clean-up", onBusy = OnBusy.SKIP, holdAtLeast = "590s")
    public void cleanUp() {
      deleteExpired();
    }
  }

  class FixedDelay extends FixedRate {
    @Override
    @Scheduled(fixedDelayString = "10m")
    public void cleanUp() {
      deleteExpired();
    }
  }

  private void deleteExpired() {
    starts.add(time.now(SECONDS));
    time.advanceTimeBy(Duration.ofSeconds(5));
  }

  private IntervalTask startInstance(Class<?> job) {
    var context = new AnnotationConfigApplicationContext();
    instances.add(context);
    context.register(LockedAutoConfiguration.class);
    context.registerBean(job, this);
    context.registerBean(TaskScheduler.class, () -> mock(TaskScheduler.class));
    context.registerBean(
        ReactiveLocker.class, () -> ReactiveLocker.builder(store).timer(time).build());
    context.refresh();
    return (IntervalTask)
        context.getBean(ScheduledTaskHolder.class).getScheduledTasks().iterator().next().getTask();
  }

  @AfterEach
  void stop() {
    instances.forEach(AnnotationConfigApplicationContext::close);
  }

  @ParameterizedTest
  @ValueSource(classes = {FixedRate.class, FixedDelay.class})
  void jobRunsAboutOncePerInterval(Class<?> job) {
    Queue<Trigger> triggers = new PriorityQueue<>(Comparator.comparingLong(Trigger::second));
    IntStream.of(0, 200, 450)
        .forEach(start -> triggers.add(new Trigger(start, startInstance(job))));

    while (triggers.element().second() < 6_000) {
      Trigger due = triggers.remove();
      time.advanceTimeTo(Instant.ofEpochSecond(due.second()));
      due.task().getRunnable().run();
      long from = due.task() instanceof FixedDelayTask ? time.now(SECONDS) : due.second();
      triggers.add(new Trigger(from + due.task().getIntervalDuration().toSeconds(), due.task()));
    }

    assertThat(starts).hasSize(10);
    assertThat(IntStream.range(1, 10).mapToLong(run -> starts.get(run) - starts.get(run - 1)))
        .containsOnly(job == FixedDelay.class ? 605L : 600L);
  }
}
