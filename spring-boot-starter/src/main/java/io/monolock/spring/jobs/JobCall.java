// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import io.monolock.LockOptions;
import io.monolock.reactor.internal.JobRun;
import io.monolock.reactor.internal.JobTrigger;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.function.Consumer;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * The scheduler's call of a job, with all its retries. It reaches the lock advice on the thread for
 * a plain method, and in the Reactor context for the others.
 */
public final class JobCall {

  private record Fired(String task, JobTrigger trigger, long nanoTime) {}

  /** Holds a Fired from the scheduler to the proxy, and a JobCall from there to the lock advice. */
  private static final ThreadLocal<@Nullable Object> OF_THREAD = new ThreadLocal<>();

  private final ScheduledJob job;
  private final Fired fired;
  private @Nullable JobRun run; // guarded by this

  private JobCall(ScheduledJob job, Fired fired) {
    this.job = job;
    this.fired = fired;
  }

  static void fire(Runnable task, JobTrigger trigger) {
    OF_THREAD.set(new Fired(task.toString(), trigger, System.nanoTime()));
    try {
      task.run();
    } finally {
      OF_THREAD.remove();
    }
  }

  /** Takes the thread's trigger if it is for this job. Any further call is one by hand. */
  static @Nullable JobCall take(ScheduledJob job) {
    if (OF_THREAD.get() instanceof Fired fired
        && job.taskNames.contains(fired.task)
        && !job.schedules().isEmpty()) {
      OF_THREAD.remove();
      return new JobCall(job, fired);
    }
    return null;
  }

  /** Makes this call, or none, the thread's while the invocation proceeds. */
  static @Nullable Object proceed(@Nullable JobCall call, MethodInvocation invocation)
      throws Throwable {
    Object outer = OF_THREAD.get();
    OF_THREAD.set(call);
    try {
      return invocation.proceed();
    } finally {
      OF_THREAD.set(outer);
    }
  }

  /** Returns the scheduler's call if that is what a plain method is running for. */
  public static @Nullable JobCall ofThread(Method method) {
    return OF_THREAD.get() instanceof JobCall call && call.isOf(method) ? call : null;
  }

  /** Returns the scheduler's call if that is what a subscription belongs to. */
  public static @Nullable JobCall of(ContextView subscriber, Method method) {
    JobCall call = subscriber.getOrDefault(JobCall.class, null);
    return call != null && call.isOf(method) ? call : null;
  }

  private boolean isOf(Method method) {
    return job.lock.lockedMethod().equals(method);
  }

  /** Returns the run, which the first attempt creates. */
  public synchronized JobRun run(
      Collection<String> keys,
      LockOptions options,
      boolean failsIfBusy,
      Optional<Duration> waitForStore,
      Consumer<JobRun.Skip> onSkip) {
    if (run == null) {
      JobTrigger at = fired.trigger;
      Duration delay = at.delay().plusNanos(System.nanoTime() - fired.nanoTime);
      run =
          new JobRun(
              job.store(keys),
              new JobTrigger(at.kind(), at.scheduledAt(), at.period(), delay),
              job.runner,
              options,
              failsIfBusy,
              waitForStore,
              onSkip,
              job::onRecord);
    }
    return run;
  }

  synchronized Mono<Void> close(@Nullable Throwable failure) {
    return run == null ? Mono.empty() : run.close(failure);
  }
}
