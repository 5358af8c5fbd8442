// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

/** Runs tasks on the test's thread when the test asks, by a clock of its own. */
public final class ManualScheduler implements TaskScheduler {

  private final List<Task> tasks = new ArrayList<>();
  private volatile Instant now;

  private static final class Task {
    Runnable work;
    Trigger trigger;
    Instant due;
  }

  public ManualScheduler(String start) {
    this.now = Instant.parse(start);
  }

  @Override
  public Clock getClock() {
    return new Clock() {
      @Override
      public ZoneId getZone() {
        return ZoneOffset.UTC;
      }

      @Override
      public Clock withZone(ZoneId zone) {
        throw new UnsupportedOperationException();
      }

      @Override
      public Instant instant() {
        return now;
      }
    };
  }

  /** Runs the next trigger of a method on time. */
  public void fire(String method) {
    fire(method, Duration.ZERO);
  }

  /** Runs the next trigger of a method that late. */
  public void fire(String method, Duration delay) {
    Task task =
        tasks.stream()
            .filter(each -> each.work.toString().endsWith("." + method))
            .min(Comparator.comparing(each -> each.due))
            .orElseThrow();
    now = task.due.plus(delay);
    try {
      task.work.run();
    } finally {
      SimpleTriggerContext context = new SimpleTriggerContext(getClock());
      context.update(task.due, now, now);
      task.due = task.trigger.nextExecution(context);
    }
  }

  @Override
  public ScheduledFuture<?> schedule(Runnable work, Trigger trigger) {
    Task task = new Task();
    task.work = work;
    task.trigger = trigger;
    task.due = trigger.nextExecution(new SimpleTriggerContext(getClock()));
    tasks.add(task);
    return null;
  }

  @Override
  public ScheduledFuture<?> schedule(Runnable work, Instant start) {
    return schedule(work, context -> start);
  }

  @Override
  public ScheduledFuture<?> scheduleAtFixedRate(Runnable work, Instant start, Duration period) {
    return scheduleAtFixedRate(work, period);
  }

  @Override
  public ScheduledFuture<?> scheduleAtFixedRate(Runnable work, Duration period) {
    return schedule(work, context -> now.plus(period));
  }

  @Override
  public ScheduledFuture<?> scheduleWithFixedDelay(Runnable work, Instant start, Duration delay) {
    return scheduleAtFixedRate(work, delay);
  }

  @Override
  public ScheduledFuture<?> scheduleWithFixedDelay(Runnable work, Duration delay) {
    return scheduleAtFixedRate(work, delay);
  }
}
