// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.Job;
import io.monolock.reactor.internal.JobRecord;
import io.monolock.reactor.internal.JobStore;
import io.monolock.spring.jobs.JobSource.JobLock;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.scope.ScopedProxyUtils;
import reactor.core.publisher.Mono;

/** A bean's method with both {@code @Scheduled} and {@code @Locked}. */
public final class ScheduledJob {

  final String runner = JobStore.newId();
  final Object bean;
  final JobLock lock;
  final Method method;

  /** How Spring prints the tasks that call the method, which it shows in no other way. */
  final Set<String> taskNames;

  private final String name;
  private final Set<String> schedules = new CopyOnWriteArraySet<>();
  private final Instant createdAt = Instant.now();
  private volatile @Nullable Instant lastSuccess;
  private volatile @Nullable KeyedStore latest;

  private record KeyedStore(List<String> keys, JobStore store) {}

  ScheduledJob(String beanName, Object bean, Method method, Set<String> taskNames, JobLock lock) {
    this.bean = bean;
    this.name =
        (ScopedProxyUtils.isScopedTarget(beanName)
                ? ScopedProxyUtils.getOriginalBeanName(beanName)
                : beanName)
            + "."
            + method.getName();
    this.method = method;
    this.taskNames = taskNames;
    this.lock = lock;
  }

  /** Returns the names of the bean and the method. */
  public String name() {
    return name;
  }

  /** Evaluates the keys. */
  public Collection<String> keys() {
    return lock.keys();
  }

  /** Describes the schedules that run once per trigger. */
  public List<String> schedules() {
    return List.copyOf(schedules);
  }

  /** Returns whether this is the first schedule. */
  synchronized boolean addSchedule(String schedule) {
    return schedules.add(schedule) && schedules.size() == 1;
  }

  /** Returns the job's state in the store, under its current keys. */
  public Job stored() {
    ReactiveLocker locker = lock.locker();
    return Job.of(locker, keys(), name, LockOptions.of(Duration.ofMillis(10)));
  }

  /** Keys can change between triggers, but seldom do, and a store is slow to create. */
  JobStore store(Collection<String> keys) {
    KeyedStore known = latest;
    List<String> current = List.copyOf(keys);
    if (known == null || !known.keys.equals(current)) {
      known = new KeyedStore(current, new JobStore(lock.locker(), current, name));
      latest = known;
    }
    return known.store;
  }

  /** Returns the latest known success. Before the first known run, that is this bean's creation. */
  Instant lastSuccess() {
    return Objects.requireNonNullElse(lastSuccess, createdAt);
  }

  /** Saves waiting for the first trigger, which reads the record again if this fails. */
  public void readLastSuccess() {
    Mono.defer(() -> store(keys()).record()).subscribe(this::onRecord, unknown -> {});
  }

  /** A job that has only failed counts from the epoch, so that a restart does not hide it. */
  synchronized void onRecord(JobRecord record) {
    Instant known = lastSuccess;
    record
        .number("success")
        .or(() -> record.number("took").map(ended -> 0L))
        .map(Instant::ofEpochMilli)
        .filter(success -> known == null || success.isAfter(known))
        .ifPresent(success -> lastSuccess = success);
  }
}
