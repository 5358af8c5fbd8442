// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static org.awaitility.Awaitility.await;

import io.monolock.reactor.Job;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.SkipObserver;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;

/** Instances of an application on one Redis server, each with a {@link ManualScheduler}. */
public final class Fleet implements AutoCloseable {

  public final RedisServer redis = RedisServer.start();
  public final Events events = new Events();
  private final List<AnnotationConfigApplicationContext> contexts = new ArrayList<>();

  /** What the jobs and the skip observers of all instances report. */
  public static final class Events implements SkipObserver {
    public final List<String> all = new CopyOnWriteArrayList<>();
    public volatile Runnable work = () -> {};

    public void ran(String job) {
      all.add(job);
      work.run();
    }

    @Override
    public void skipped(Method method) {
      all.add("skipped");
    }

    @Override
    public void paused(Method method) {
      all.add("paused");
    }
  }

  @EnableScheduling
  @EnableAsync
  @EnableResilientMethods
  @ImportAutoConfiguration({
    AopAutoConfiguration.class,
    MonolockAutoConfiguration.class,
    LockedAutoConfiguration.class
  })
  static class App {}

  /** One running application. */
  public record Instance(AnnotationConfigApplicationContext context, ManualScheduler scheduler) {

    public Job job(String method) {
      return context.getBean(ScheduledJobs.class).all().stream()
          .filter(job -> job.name().equals("jobs." + method))
          .findFirst()
          .orElseThrow()
          .stored();
    }

    public Job.Status status(String method) {
      return job(method).status().block();
    }
  }

  public Instance start(Class<?> jobs, String... properties) {
    return start(jobs, "2030-01-01T11:59:00Z", context -> {}, properties);
  }

  public Instance start(
      Class<?> jobs,
      String time,
      Consumer<AnnotationConfigApplicationContext> setup,
      String... properties) {
    var context = new AnnotationConfigApplicationContext();
    var scheduler = new ManualScheduler(time);
    TestPropertyValues.of(
            "monolock.redis.url=" + redis.uri(),
            "monolock.command-timeout=20s",
            "monolock.metadata=node-" + contexts.size())
        .and(properties)
        .applyTo(context);
    contexts.add(context);
    context.registerBean("taskScheduler", ManualScheduler.class, () -> scheduler);
    context.registerBean(Events.class, () -> events);
    context.registerBean("jobs", jobs);
    setup.accept(context);
    context.register(App.class);
    context.refresh();
    return new Instance(context, scheduler);
  }

  /** Runs the next trigger, and waits until it has been skipped or its run has ended. */
  public void fire(Instance instance, String method) {
    int before = events.all.size();
    instance.scheduler().fire(method);
    await().until(() -> events.all.size() > before && !instance.status(method).running());
  }

  @Override
  public void close() {
    contexts.forEach(AnnotationConfigApplicationContext::close);
    redis.close();
  }
}
