// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.reactor.Job.Outcome;
import io.monolock.redis.RedisLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.jobs.Fleet.Events;
import io.monolock.spring.jobs.Fleet.Instance;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.test.FaultProxy;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.aspectj.lang.annotation.AfterReturning;
import org.aspectj.lang.annotation.Aspect;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.annotation.Order;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Instances on real Redis run a scheduled method once per trigger. */
class ScheduledJobsTest {

  private static final String HOURLY = "0 0 * * * *";

  @AutoClose private final Fleet fleet = new Fleet();
  private final Events events = fleet.events;

  static class Kinds {
    @Autowired Events events;

    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public void plain() {
      events.ran("run");
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public int primitive() {
      events.ran("run");
      return 1;
    }

    @Async
    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public void async() {
      events.ran("run");
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public Mono<Void> mono() {
      return Mono.<Void>fromRunnable(() -> events.ran("run"))
          .subscribeOn(Schedulers.boundedElastic());
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public Flux<Integer> flux() {
      return Flux.range(0, 3).doFirst(() -> events.ran("run"));
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", onBusy = OnBusy.SKIP, waitAtMost = "1m")
    public void skipping() {
      events.ran("run");
    }

    @Retryable(delay = 0)
    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public void retried() {
      events.ran("run");
    }

    @Async
    @Retryable(delay = 0)
    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public void retriedAsync() {
      events.ran("run");
    }

    @Retryable(delay = 0)
    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public Mono<Void> retriedMono() {
      return Mono.fromRunnable(() -> events.ran("run"));
    }
  }

  private CompletableFuture<Void> holdNextRun() {
    CompletableFuture<Void> end = new CompletableFuture<>();
    events.work =
        () -> {
          events.work = () -> {};
          end.join();
        };
    return end;
  }

  private void awaitEvents(String... expected) {
    await().untilAsserted(() -> assertThat(events.all).containsExactly(expected));
  }

  private static void fireInBackground(Instance instance, String method) {
    // The tests judge the outcome by the events and the status.
    new Thread(new FutureTask<>(() -> instance.scheduler().fire(method), null)).start();
  }

  @Test
  void eachKindOfMethodRunsOncePerOccurrenceAlthoughTheyShareAKey() {
    List<Instance> all =
        List.of(fleet.start(Kinds.class), fleet.start(Kinds.class), fleet.start(Kinds.class));

    for (String method : List.of("plain", "primitive", "async", "mono", "flux", "skipping")) {
      events.all.clear();
      for (int instance : new int[] {0, 1, 2, 2, 0, 1}) {
        fleet.fire(all.get(instance), method);
      }

      assertThat(events.all)
          .as(method)
          .containsExactly("run", "skipped", "skipped", "run", "skipped", "skipped");
      assertThat(all.get(0).status(method).lastRun().orElseThrow())
          .extracting("scheduledAt", "instance", "outcome")
          .containsExactly(Instant.parse("2030-01-01T13:00:00Z"), "node-2", Outcome.SUCCEEDED);
    }
  }

  static class OfRegion {
    @Autowired Events events;

    @Scheduled(cron = HOURLY)
    @Locked(keys = "@region.get()")
    public void report() {
      events.ran("run");
    }
  }

  @Test
  void recordFollowsAKeyThatChanges() {
    var region = new AtomicReference<>("eu");
    Instance instance =
        fleet.start(
            OfRegion.class,
            "2030-01-01T11:59:00Z",
            context -> context.registerBean("region", AtomicReference.class, () -> region));
    fleet.fire(instance, "report");
    region.set("us");

    fleet.fire(instance, "report");

    assertThat(instance.status("report").lastRun().map(run -> run.scheduledAt().toString()))
        .contains("2030-01-01T13:00:00Z");
  }

  @Test
  void skewedClocksAndLateTriggersRepeatNoRun() {
    Instance ahead = fleet.start(Kinds.class);
    Instance late = fleet.start(Kinds.class);
    Instance behind = fleet.start(Kinds.class);

    ahead.scheduler().fire("plain");
    late.scheduler().fire("plain", Duration.ofMinutes(61));
    ahead.scheduler().fire("plain");
    late.scheduler().fire("plain");
    behind.scheduler().fire("plain");
    behind.scheduler().fire("plain");

    assertThat(events.all).containsExactly("run", "skipped", "run", "run", "skipped", "skipped");
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "mono"})
  void triggerDuringARunIsSkipped(String method) {
    Instance first = fleet.start(Kinds.class);
    Instance second = fleet.start(Kinds.class, "2030-01-01T12:59:00Z", context -> {});
    CompletableFuture<Void> end = holdNextRun();
    fireInBackground(first, method);
    awaitEvents("run");

    second.scheduler().fire(method);

    awaitEvents("run", "skipped");
    assertThat(second.status(method).running()).isTrue();
    end.complete(null);
  }

  @Test
  void triggerWaitsForAnotherHolder() {
    Instance instance = fleet.start(Kinds.class);
    ReactiveLocker locker = instance.context().getBean(ReactiveLocker.class);
    Lock holder = locker.acquire("k").block();

    fireInBackground(instance, "plain");
    await().until(() -> locker.activity().size() == 2);
    holder.release().block();

    awaitEvents("run");
  }

  @Test
  void callByHandNeitherUsesUpNorObeysAnOccurrenceOrAPause() {
    Instance instance = fleet.start(Kinds.class);
    Kinds jobs = instance.context().getBean(Kinds.class);

    jobs.plain();
    jobs.mono().block();
    fleet.fire(instance, "plain");
    fleet.fire(instance, "mono");
    instance.job("plain").pause().block();
    jobs.plain();
    jobs.mono().block();

    assertThat(events.all).hasSize(6).containsOnly("run");
  }

  static class Calling {
    @Autowired Events events;
    @Autowired ObjectProvider<Calling> self;

    @Scheduled(cron = HOURLY)
    public void unlocked() {
      self.getObject().inner();
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "outer")
    public void outer() {
      self.getObject().inner();
      self.getObject().inner();
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "inner")
    public void inner() {
      events.ran("inner");
    }
  }

  @Test
  void callFromAnotherScheduledMethodIsOneByHand() {
    Instance instance = fleet.start(Calling.class);

    List.of("unlocked", "outer", "inner").forEach(instance.scheduler()::fire);

    assertThat(events.all).hasSize(4).containsOnly("inner");
  }

  @ParameterizedTest
  @ValueSource(strings = {"retried", "retriedAsync", "retriedMono"})
  void retriesBelongToTheirRun(String method) {
    Instance first = fleet.start(Kinds.class);
    Instance second = fleet.start(Kinds.class);
    AtomicInteger attempts = new AtomicInteger();
    events.work =
        () -> {
          if (attempts.incrementAndGet() < 3) {
            throw new IllegalStateException();
          }
        };

    fleet.fire(first, method);
    fleet.fire(second, method);

    assertThat(events.all).containsExactly("run", "run", "run", "skipped");
    assertThat(second.status(method).lastRun().orElseThrow().outcome())
        .isEqualTo(Outcome.SUCCEEDED);
  }

  @Test
  void failureReachesTheSchedulerAndIsNotRepeated() {
    Instance first = fleet.start(Kinds.class);
    Instance second = fleet.start(Kinds.class);
    RuntimeException failure = new CompletionException(new IllegalStateException());
    events.work =
        () -> {
          throw failure;
        };

    assertThatThrownBy(() -> first.scheduler().fire("plain")).isSameAs(failure);
    second.scheduler().fire("plain");

    assertThat(events.all).containsExactly("run", "skipped");
    assertThat(second.status("plain").lastRun().orElseThrow().exception())
        .contains(failure.getClass().getName());
  }

  static class Schedules {
    @Autowired Events events;

    @Scheduled(cron = "${night}", zone = "${zone}")
    @Scheduled(cron = "0 0 12 * * *", zone = "UTC")
    @Scheduled(cron = "-")
    @Locked(key = "k")
    public void several() {
      events.ran("run");
    }

    @Scheduled(fixedRateString = "1h")
    @Locked(key = "k")
    public void rate() {
      events.ran("run");
    }

    @Scheduled(fixedDelayString = "1h")
    @Locked(key = "k")
    public Mono<Void> delay() {
      return Mono.fromRunnable(() -> events.ran("run"));
    }
  }

  private Instance startOnTheDayOfAClockChange() {
    return fleet.start(
        Schedules.class,
        "2030-10-26T23:00:00Z",
        context -> {},
        "night=0 30 2 * * *",
        "zone=Europe/Berlin");
  }

  @Test
  void severalSchedulesZonesAndARepeatedHourRunOnceEach() {
    Instance first = startOnTheDayOfAClockChange();
    Instance second = startOnTheDayOfAClockChange();

    for (String time : List.of("27T00:30", "27T01:30", "27T12:00", "28T01:30")) {
      events.all.clear();
      fleet.fire(first, "several");
      fleet.fire(second, "several");

      assertThat(events.all).containsExactly("run", "skipped");
      assertThat(second.status("several").lastRun().orElseThrow().scheduledAt())
          .isEqualTo("2030-10-" + time + ":00Z");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"rate", "delay"})
  void intervalSkipsOnlyTheTriggersOfOtherInstances(String method) {
    Instance first = startOnTheDayOfAClockChange();
    Instance second = startOnTheDayOfAClockChange();

    List.of(first, second, first, second).forEach(instance -> instance.scheduler().fire(method));

    assertThat(events.all).containsExactly("run", "skipped", "run", "skipped");
  }

  static class OnEveryInstance {
    @Autowired Events events;

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", waitAtMost = "1m")
    public void waiting() {
      events.ran("run");
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", permits = 2)
    public void limited() {
      events.ran("run");
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", shared = true)
    public void shared() {
      events.ran("run");
    }

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", fallback = "busy")
    public void withFallback() {
      events.ran("run");
    }

    void busy(LockNotAcquiredException busy) {}

    @Scheduled(initialDelay = 1)
    @Locked(key = "k")
    public void once() {
      events.ran("run");
    }
  }

  @Test
  void otherAnnotationsRunOnEveryInstance() {
    List<Instance> all =
        List.of(fleet.start(OnEveryInstance.class), fleet.start(OnEveryInstance.class));

    for (String method : List.of("waiting", "limited", "shared", "withFallback", "once")) {
      all.forEach(instance -> instance.scheduler().fire(method));
    }

    assertThat(events.all).hasSize(10).containsOnly("run");
    assertThat(all.get(0).context().getBean(ScheduledJobs.class).all()).isEmpty();
  }

  @Test
  void runOfACrashedInstanceIsAbandonedAndNotRepeated() {
    try (FaultProxy network = FaultProxy.before(fleet.redis)) {
      Instance crashing =
          fleet.start(
              Kinds.class,
              "monolock.redis.url=" + network.uri(),
              "monolock.ttl=4s",
              "monolock.close-timeout=0s");
      Instance second = fleet.start(Kinds.class);
      Instance third = fleet.start(Kinds.class);
      CompletableFuture<Void> end = holdNextRun();
      fireInBackground(crashing, "plain");
      awaitEvents("run");

      network.refuse();
      network.cut();
      await().until(() -> !second.status("plain").running());

      assertThat(third.status("plain").lastRun().orElseThrow().outcome())
          .isEqualTo(Outcome.ABANDONED);
      second.scheduler().fire("plain");
      second.scheduler().fire("plain");
      assertThat(events.all).containsExactly("run", "skipped", "run");
      end.complete(null);
    }
  }

  @Test
  void outageAtTheTriggerDelaysOneRun() {
    try (FaultProxy network = FaultProxy.before(fleet.redis)) {
      String url = "monolock.redis.url=" + network.uri();
      List<Instance> all =
          List.of(
              fleet.start(Kinds.class, url),
              fleet.start(Kinds.class, url),
              fleet.start(Kinds.class, url));
      network.refuse();
      network.cut();

      all.forEach(instance -> fireInBackground(instance, "plain"));
      await().during(Duration.ofSeconds(1)).until(events.all::isEmpty);
      network.accept();

      await()
          .untilAsserted(
              () -> assertThat(events.all).containsExactlyInAnyOrder("run", "skipped", "skipped"));
    }
  }

  static class WithoutStore {
    @Autowired Events events;

    @Scheduled(cron = HOURLY)
    @Locked(key = "k", waitForStore = "0s", fallback = "anyway")
    public void report() {}

    void anyway(LockStoreException outage) {
      events.ran("fallback");
    }
  }

  @Test
  void explicitWaitForStoreAndAnOutageFallbackApply() {
    Instance instance = fleet.start(WithoutStore.class);
    fleet.redis.kill();

    instance.scheduler().fire("report");

    assertThat(events.all).containsExactly("fallback");
  }

  @Test
  void pauseOutlastsARestartOfAllInstances() {
    Instance old = fleet.start(Kinds.class);
    old.job("plain").pause().block();
    old.scheduler().fire("plain");
    old.context().close();
    List<Instance> all =
        List.of(fleet.start(Kinds.class), fleet.start(Kinds.class), fleet.start(Kinds.class));
    String key = "k#jobs.plain#pause#monolock-job";
    fleet.redis.command("EXPIRE", key, "3600");

    all.forEach(instance -> instance.scheduler().fire("plain"));
    assertThat(fleet.redis.commandAsLong("TTL", key)).isGreaterThan(3600);
    all.get(1).job("plain").resume().block();
    all.get(2).scheduler().fire("plain");

    assertThat(events.all).containsExactly("paused", "paused", "paused", "paused", "run");
  }

  static class First implements Runnable {
    @Autowired Events events;

    @Override
    @Scheduled(cron = HOURLY)
    @Locked(key = "k")
    public void run() {
      events.ran("first");
    }
  }

  static class Second extends First {
    @Override
    @Scheduled(cron = "0 30 * * * *")
    @Locked(key = "k", waitAtMost = "1m")
    public void run() {
      events.ran("second");
    }
  }

  @Test
  void beansBehindTheSameInterfaceKeepTheirOwnRules() {
    for (int started = 0; started < 2; started++) {
      Instance instance =
          fleet.start(
              First.class,
              "2030-01-01T11:59:00Z",
              context -> context.registerBean("second", Second.class),
              "spring.aop.proxy-target-class=false");
      instance.scheduler().fire("run");
      instance.scheduler().fire("run");

      assertThat(instance.context().getBean(ScheduledJobs.class).all())
          .map(ScheduledJob::schedules)
          .containsExactly(List.of("cron " + HOURLY));
    }

    assertThat(events.all).containsExactly("first", "second", "skipped", "second");
  }

  @Test
  void schedulerFromALateConfigurerIsUsed() {
    for (int started = 0; started < 2; started++) {
      ManualScheduler own = new ManualScheduler("2030-01-01T11:59:00Z");
      SchedulingConfigurer late = tasks -> tasks.setScheduler(own);
      fleet.start(
          First.class,
          "2030-01-01T11:59:00Z",
          context -> context.getBeanFactory().registerSingleton("late", late));

      own.fire("run");
    }

    assertThat(events.all).containsExactly("first", "skipped");
  }

  @Aspect
  @Order(0)
  static class FailingCommit {
    @AfterReturning("execution(* *..First.run())")
    void commit() {
      throw new IllegalStateException();
    }
  }

  @Test
  void failureOutsideTheLockIsNoSuccess() {
    Instance instance =
        fleet.start(
            First.class,
            "2030-01-01T11:59:00Z",
            context -> context.registerBean(FailingCommit.class));

    assertThatThrownBy(() -> instance.scheduler().fire("run"))
        .isInstanceOf(IllegalStateException.class);

    assertThat(instance.status("run").lastRun().orElseThrow().outcome()).isEqualTo(Outcome.FAILED);
    assertThat(instance.status("run").lastSuccess()).isEmpty();
    assertThat(instance.context().getBean(ScheduledJobs.class).lastSuccessOf("jobs.run"))
        .isEqualTo(Instant.EPOCH);
  }

  private Instance startWith(LockStore store) {
    return fleet.start(
        Kinds.class,
        "2030-01-01T11:59:00Z",
        context -> context.registerBean(LockStore.class, () -> store),
        "monolock.command-timeout=2s");
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "mono"})
  void lockStaysUntilAFailedRecordIsWritten(String method) {
    AtomicBoolean fails = new AtomicBoolean(true);
    Instance instance =
        startWith(
            new DelegatingLockStore(RedisLockStore.create(fleet.redis.uri())) {
              @Override
              public Mono<Grant> acquire(AcquireRequest request) {
                return fails.get() && !request.keys().asList().contains("k")
                    ? Mono.error(
                        new StoreFailure(StoreProblem.Reason.PERMISSION, false, "by test", null))
                    : super.acquire(request);
              }
            });

    instance.scheduler().fire(method);
    awaitEvents("run");
    await()
        .during(Duration.ofSeconds(1))
        .until(() -> fleet.redis.commandAsLong("EXISTS", "k") == 1);
    fails.set(false);

    await().until(() -> fleet.redis.commandAsLong("EXISTS", "k") == 0);
    assertThat(instance.status(method).lastRun().orElseThrow().outcome())
        .isEqualTo(Outcome.SUCCEEDED);
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void storeThatCannotKeepARecordForThePeriodIsReported(CapturedOutput output) {
    for (int instance = 0; instance < 2; instance++) {
      startWith(
              new DelegatingLockStore(RedisLockStore.create(fleet.redis.uri())) {
                @Override
                public void check(LockKeys keys, Duration longest, boolean fenced) {
                  if (longest.toSeconds() > 60) {
                    throw new IllegalArgumentException("too long");
                  }
                }
              })
          .scheduler()
          .fire("plain");
    }

    assertThat(output).contains("jobs.plain runs on every instance", "PT1H", "largestTtl");
    assertThat(events.all).containsExactly("run", "run");
  }
}
