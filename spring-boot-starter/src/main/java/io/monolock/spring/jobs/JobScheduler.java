// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import io.monolock.reactor.internal.JobTrigger;
import io.monolock.reactor.internal.JobTrigger.Kind;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ScheduledFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.scheduling.SchedulingAwareRunnable;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.support.CronTrigger;

/** Gives the tasks of jobs their triggers, and passes all other tasks on as they are. */
record JobScheduler(TaskScheduler scheduler, ScheduledJobs jobs) implements TaskScheduler {

  @Override
  public Clock getClock() {
    return scheduler.getClock();
  }

  @Override
  public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
    if (trigger instanceof CronTrigger cron) {
      ObservedCron observed = new ObservedCron(cron);
      if (jobs.accept(
          task, "cron " + cron.getExpression(), () -> observed.longestPeriod(getClock()))) {
        return scheduler.schedule(new Triggered(task, observed::fire), observed);
      }
    }
    return scheduler.schedule(task, trigger);
  }

  @Override
  public ScheduledFuture<?> schedule(Runnable task, Instant start) {
    return scheduler.schedule(task, start);
  }

  @Override
  public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant start, Duration period) {
    return scheduler.scheduleAtFixedRate(every(Kind.FIXED_RATE, period, task), start, period);
  }

  @Override
  public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
    return scheduler.scheduleAtFixedRate(every(Kind.FIXED_RATE, period, task), period);
  }

  @Override
  public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant start, Duration delay) {
    return scheduler.scheduleWithFixedDelay(every(Kind.FIXED_DELAY, delay, task), start, delay);
  }

  @Override
  public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
    return scheduler.scheduleWithFixedDelay(every(Kind.FIXED_DELAY, delay, task), delay);
  }

  private Runnable every(Kind kind, Duration period, Runnable task) {
    String schedule = (kind == Kind.FIXED_RATE ? "fixedRate " : "fixedDelay ") + period;
    return jobs.accept(task, schedule, () -> period)
        ? new Triggered(
            task, () -> new JobTrigger(kind, getClock().instant(), period, Duration.ZERO))
        : task;
  }

  private record Triggered(Runnable task, Supplier<JobTrigger> trigger)
      implements SchedulingAwareRunnable {

    @Override
    public void run() {
      JobCall.fire(task, trigger.get());
    }

    @Override
    public boolean isLongLived() {
      return task instanceof SchedulingAwareRunnable aware && aware.isLongLived();
    }

    @Override
    public @Nullable String getQualifier() {
      return task instanceof SchedulingAwareRunnable aware ? aware.getQualifier() : null;
    }

    @Override
    public String toString() {
      return task.toString();
    }
  }
}
