// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toUnmodifiableSet;

import io.monolock.reactor.internal.JobStore;
import io.monolock.reactor.internal.JobTrigger;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.Schedules;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils.MethodFilter;

/**
 * The jobs of one application context. Being unordered, this post-processor sees a bean after all
 * advice has been added and before Spring schedules it.
 */
public final class ScheduledJobs
    implements BeanPostProcessor,
        BeanFactoryAware,
        SmartInitializingSingleton,
        AopInfrastructureBean {

  private static final Logger LOG = LoggerFactory.getLogger(ScheduledJobs.class);

  private final List<ScheduledJob> jobs = new CopyOnWriteArrayList<>();
  private final Map<Class<?>, Set<Method>> scheduledMethods = new ConcurrentHashMap<>();
  private final List<Consumer<ScheduledJob>> listeners = new CopyOnWriteArrayList<>();
  private @Nullable ConfigurableListableBeanFactory beans;

  /** Created by Spring. */
  public ScheduledJobs() {}

  @Override
  public void setBeanFactory(BeanFactory factory) {
    beans = (ConfigurableListableBeanFactory) factory;
  }

  /** Returns the jobs that run once per trigger, by name. */
  public List<ScheduledJob> all() {
    return jobs.stream()
        .filter(job -> !job.schedules().isEmpty())
        .sorted(Comparator.comparing(ScheduledJob::name))
        .toList();
  }

  /** Returns the last success of the jobs with that name, or of the one that has waited longest. */
  public Instant lastSuccessOf(String name) {
    return jobs.stream()
        .filter(job -> job.name().equals(name))
        .map(ScheduledJob::lastSuccess)
        .min(Comparator.naturalOrder())
        .orElse(Instant.EPOCH);
  }

  /** Passes each such job to the listener at least once, now or when it is scheduled. */
  public void forEach(Consumer<ScheduledJob> listener) {
    listeners.add(listener);
    all().forEach(listener);
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    List<Advised> proxies = new ArrayList<>();
    for (Object each = bean;
        each instanceof Advised proxy;
        each = AopProxyUtils.getSingletonTarget(each)) {
      proxies.add(proxy);
    }
    for (Advised proxy : proxies) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (advisor instanceof JobSource source) {
          register(bean, name, source, proxies);
          return bean;
        }
      }
    }
    return bean;
  }

  private void register(Object bean, String name, JobSource source, List<Advised> proxies) {
    Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    Object target = AopProxyUtils.getSingletonTarget(proxies.get(proxies.size() - 1));
    MethodFilter scheduled =
        method ->
            !AnnotatedElementUtils.getMergedRepeatableAnnotations(
                    method, Scheduled.class, Schedules.class)
                .isEmpty();
    for (Method method :
        scheduledMethods.computeIfAbsent(
            type, any -> MethodIntrospector.selectMethods(type, scheduled))) {
      source
          .lockOf(method, type, target)
          .map(lock -> new ScheduledJob(name, bean, method, taskNames(bean, method), lock))
          .ifPresent(
              job -> {
                // A scoped bean replaces its predecessor, whereas prototypes add up.
                if (!requireNonNull(beans).containsBeanDefinition(name)
                    || !beans.getBeanDefinition(name).isPrototype()) {
                  jobs.removeIf(earlier -> earlier.name().equals(job.name()));
                }
                jobs.add(job);
                JobAdvice.addTo(proxies, job);
              });
    }
  }

  /** A plain method is named by its declaring class, and a reactive one by the bean's class. */
  private static Set<String> taskNames(Object bean, Method method) {
    return Stream.of(
            bean.getClass(),
            AopUtils.selectInvocableMethod(method, bean.getClass()).getDeclaringClass())
        .map(owner -> owner.getName() + "." + method.getName())
        .collect(toUnmodifiableSet());
  }

  /** Registered this late, the configurer comes after all others, which may set a scheduler. */
  @Override
  public void afterSingletonsInstantiated() {
    requireNonNull(beans)
        .registerSingleton("monolockJobScheduling", (SchedulingConfigurer) this::configureTasks);
  }

  private void configureTasks(ScheduledTaskRegistrar tasks) {
    TaskScheduler scheduler = tasks.getScheduler();
    if (scheduler != null) {
      tasks.setTaskScheduler(new JobScheduler(scheduler, this));
    }
  }

  /**
   * Returns whether a task belongs to a job that runs once per trigger, and notes its schedule.
   *
   * @param period the longest time between two triggers
   */
  boolean accept(Runnable task, String schedule, Supplier<Duration> period) {
    boolean isAccepted = false;
    for (ScheduledJob job : jobs) {
      if (calls(task, job) && job.lock.runsOncePerTrigger() && canRecord(job, period)) {
        isAccepted = true;
        if (job.addSchedule(schedule)) {
          job.lock.announceSkips();
          listeners.forEach(listener -> listener.accept(job));
        }
      }
    }
    return isAccepted;
  }

  /**
   * Beans with the same interface have the same task name, so the target decides if it is known.
   */
  @SuppressWarnings("ReferenceEquality") // beans are compared by identity
  private static boolean calls(Runnable task, ScheduledJob job) {
    if (!job.taskNames.contains(task.toString())) {
      return false;
    }
    var wrapper = new DirectFieldAccessor(task);
    return !(wrapper.isReadableProperty("runnable")
            && wrapper.getPropertyValue("runnable") instanceof ScheduledMethodRunnable plain)
        || plain.getTarget() == job.bean;
  }

  private static boolean canRecord(ScheduledJob job, Supplier<Duration> period) {
    Duration longest = JobStore.longestTtl(job.lock.locker(), job.name());
    if (longest.equals(JobTrigger.LONGEST) || longest.compareTo(period.get()) >= 0) {
      return true;
    }
    LOG.warn(
        "The job {} runs on every instance that gets its lock, and cannot be paused: its store keeps"
            + " a record for at most {}, which is less than the period of {}. Raise the quorum's"
            + " largestTtl, or set onBusy = SKIP and holdAtLeast.",
        job.name(),
        longest,
        period.get());
    return false;
  }
}
