// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static io.micrometer.observation.tck.TestObservationRegistryAssert.assertThat;
import static org.awaitility.Awaitility.await;

import io.micrometer.common.KeyValue;
import io.micrometer.common.KeyValues;
import io.micrometer.context.ContextRegistry;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.GlobalObservationConvention;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.contextpropagation.ObservationThreadLocalAccessor;
import io.micrometer.observation.tck.ObservationContextAssert;
import io.micrometer.observation.tck.TestObservationRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.StoreProblem;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Hooks;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** Each acquisition and each hold is an observation in the caller's trace. */
class LockObservationsTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final String ACQUIRING = "monolock.acquiring";
  private static final String HOLDING = "monolock.holding";

  private final TestObservationRegistry observations = TestObservationRegistry.create();
  private final MeteredLocker metered = observed(builder -> builder);

  private MeteredLocker observed(UnaryOperator<MicrometerLockObserver.Builder> settings) {
    return new MeteredLocker(
        new SimpleMeterRegistry(), b -> settings.apply(b.observations(observations)));
  }

  @AfterEach
  void disableContextPropagation() {
    Hooks.disableAutomaticContextPropagation();
  }

  private Observation parent(String name) {
    return Observation.start(name, observations);
  }

  private static Context contextWith(Observation parent) {
    return Context.of(ObservationThreadLocalAccessor.KEY, parent);
  }

  private void assertEveryObservation(String name, Consumer<ObservationContextAssert<?>> check) {
    assertThat(observations).forAllObservationsWithNameEqualTo(name, check::accept);
  }

  @Test
  void lockProducesAcquiringAndHoldingObservations() {
    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));

    assertThat(observations)
        .hasNumberOfObservationsEqualTo(2)
        .hasObservationWithNameEqualTo(ACQUIRING)
        .that()
        .hasContextualNameEqualTo("acquire lock")
        .hasLowCardinalityKeyValue("key.group", "all")
        .hasLowCardinalityKeyValue("outcome", "granted")
        .hasLowCardinalityKeyValue("reason", "none")
        .doesNotHaveError()
        .doesNotHaveParentObservation()
        .hasBeenStopped();
    assertThat(observations)
        .hasObservationWithNameEqualTo(HOLDING)
        .that()
        .hasContextualNameEqualTo("hold lock")
        .hasLowCardinalityKeyValue("outcome", "released")
        .doesNotHaveError()
        .hasBeenStopped();
  }

  @Test
  void holdingObservationStaysOpenUntilRelease() {
    Lock lock = metered.get(metered.locker.acquire("a", TTL));
    assertThat(observations).hasObservationWithNameEqualTo(ACQUIRING).that().hasBeenStopped();
    assertThat(observations).hasObservationWithNameEqualTo(HOLDING).that().isNotStopped();

    metered.run(lock.release());

    assertThat(observations).hasObservationWithNameEqualTo(HOLDING).that().hasBeenStopped();
  }

  @Test
  void observationInReactorContextIsParentOfBoth() {
    Observation request = parent("request");

    metered.run(metered.locker.withLock("a", TTL, Mono.empty()).contextWrite(contextWith(request)));

    assertEveryObservation(ACQUIRING, it -> it.hasParentObservationEqualTo(request));
    assertEveryObservation(HOLDING, it -> it.hasParentObservationEqualTo(request));
    request.stop();
  }

  @Test
  void threadLocalObservationIsNotUsedAsParent() {
    Observation foreign = parent("foreign");
    Observation request = parent("request");

    foreign.scoped(
        () -> {
          metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
          metered.run(
              metered.locker.withLock("b", TTL, Mono.empty()).contextWrite(contextWith(request)));
          Assertions.assertThat(observations.getCurrentObservation()).isSameAs(foreign);
        });

    assertThat(observations)
        .hasHandledContextsThatSatisfy(
            all ->
                Assertions.assertThat(all)
                    .filteredOn(context -> context instanceof LockObservationContext)
                    .extracting(Observation.Context::getParentObservation)
                    .containsExactly(null, null, request, request));
    request.stop();
    foreign.stop();
  }

  /** Otherwise, a tracer would prefer the current thread's span to the parent's. */
  @Test
  void threadLocalObservationIsHiddenFromHandlers() {
    Observation foreign = parent("foreign");
    List<Observation> seen = new ArrayList<>();
    observations
        .observationConfig()
        .observationHandler(
            new ObservationHandler<LockObservationContext>() {
              @Override
              public boolean supportsContext(Observation.Context context) {
                return context instanceof LockObservationContext;
              }

              @Override
              public void onStart(LockObservationContext context) {
                seen.add(observations.getCurrentObservation());
              }
            });

    foreign.scoped(() -> metered.run(metered.locker.withLock("a", TTL, Mono.empty())));

    Assertions.assertThat(seen).hasSize(2).doesNotContain(foreign);
    foreign.stop();
  }

  /** Runs many concurrent requests on few threads. Each must be the parent of its own lock. */
  private static void assertEachRequestIsParentOfItsLock() {
    OpenObservations open = new OpenObservations(); // TestObservationRegistry is single-threaded
    ReactiveLocker locker = onRealThreads(open.registry);
    Flux.range(0, 200)
        .flatMap(
            i ->
                Mono.defer(
                    () -> {
                      String key = "k" + i % 20;
                      Observation request = Observation.start("request " + key, open.registry);
                      return locker
                          .withLock(key, TTL, Mono.delay(Duration.ofMillis(1)))
                          .doFinally(signal -> request.stop())
                          .contextWrite(contextWith(request));
                    }),
            40)
        .blockLast(TIMEOUT);
    locker.close().block(TIMEOUT);

    await().atMost(TIMEOUT).untilAsserted(() -> Assertions.assertThat(open.ended).hasSize(400));
    Assertions.assertThat(open.ended)
        .allSatisfy(
            lock ->
                Assertions.assertThat(lock.getParentObservation().getContextView().getName())
                    .isEqualTo("request " + lock.keys().iterator().next()));
    Assertions.assertThat(open.open()).isZero();
  }

  private static ReactiveLocker onRealThreads(ObservationRegistry registry) {
    return ReactiveLocker.builder(InMemoryLockStore.create())
        .observer(
            MicrometerLockObserver.builder(new SimpleMeterRegistry())
                .observations(registry)
                .build())
        .build();
  }

  @Test
  void concurrentRequestsAreParentsOfTheirOwnLocks() {
    assertEachRequestIsParentOfItsLock();
  }

  @Test
  void concurrentRequestsAreParentsWithAutomaticContextPropagation() {
    Hooks.enableAutomaticContextPropagation();

    assertEachRequestIsParentOfItsLock();
  }

  @Test
  void currentObservationIsParentWithAutomaticContextPropagation() {
    Hooks.enableAutomaticContextPropagation();
    OpenObservations open = new OpenObservations();
    ReactiveLocker locker = onRealThreads(open.registry);
    Observation request = Observation.start("request", open.registry);
    ContextRegistry contexts = ContextRegistry.getInstance();

    contexts.registerThreadLocalAccessor(new ObservationThreadLocalAccessor(open.registry));
    try {
      request.scoped(() -> locker.withLock("a", TTL, Mono.just(1)).block(TIMEOUT));
    } finally {
      contexts.registerThreadLocalAccessor(new ObservationThreadLocalAccessor());
    }
    request.stop();
    locker.close().block(TIMEOUT);

    await().atMost(TIMEOUT).untilAsserted(() -> Assertions.assertThat(open.ended).hasSize(2));
    Assertions.assertThat(open.ended).allMatch(lock -> request.equals(lock.getParentObservation()));
  }

  @Test
  void contentionAndFailedRefreshesAreRecordedAsEvents() {
    Lock other = metered.get(metered.otherLocker().acquire("a", TTL));
    metered.store.onExtend = FaultyStore.fails(StoreProblem.Reason.SERVER_STATE, true);
    Disposable body = metered.run(metered.locker.withLock("a", TTL, Mono.never()));
    metered.run(other.release());
    metered.time.advanceTimeBy(Duration.ofSeconds(4));
    body.dispose();
    metered.time.advanceTime();

    assertThat(observations).hasObservationWithNameEqualTo(ACQUIRING).that().hasEvent("contended");
    assertThat(observations)
        .hasObservationWithNameEqualTo(HOLDING)
        .that()
        .hasEvent("refresh.failed")
        .hasBeenStopped();
  }

  @Test
  void storeErrorIsRecordedWithItsReason() {
    metered.store.onAcquire = FaultyStore.fails(StoreProblem.Reason.PERMISSION, false);

    metered.run(metered.locker.acquire("a", TTL));

    assertThat(observations)
        .hasSingleObservationThat()
        .hasLowCardinalityKeyValue("outcome", "store_trouble")
        .hasLowCardinalityKeyValue("reason", "permission")
        .hasBeenStopped()
        .assertThatError()
        .isInstanceOf(LockStoreException.class);
  }

  @Test
  void waitTimeoutIsRecordedAsError() {
    Lock other = metered.get(metered.otherLocker().acquire("a", TTL));
    metered.run(other.extend(Duration.ofMinutes(1)));

    metered.run(metered.locker.acquire("a", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(1))));
    metered.time.advanceTimeBy(Duration.ofSeconds(1));

    assertThat(observations)
        .hasSingleObservationThat()
        .hasLowCardinalityKeyValue("outcome", "timed_out")
        .hasBeenStopped()
        .assertThatError()
        .isInstanceOf(LockNotAcquiredException.class);
  }

  @Test
  void refusalAndCancellationAreNotErrors() {
    metered.get(metered.otherLocker().acquire("a", TTL));

    metered.run(metered.locker.tryAcquire("a", TTL));
    metered.run(metered.locker.acquire("a", TTL)).dispose();
    metered.time.advanceTime();

    assertThat(observations).hasNumberOfObservationsWithNameEqualTo(ACQUIRING, 2);
    assertEveryObservation(ACQUIRING, ObservationContextAssert::doesNotHaveError);
    assertThat(observations)
        .hasAnObservationWithAKeyValue("outcome", "refused")
        .hasAnObservationWithAKeyValue("outcome", "cancelled");
  }

  @Test
  void lossIsRecordedAsErrorWithoutKey() {
    metered.run(metered.locker.withLock("order:42", TTL, Mono.never()));
    metered.run(metered.locker.forceRelease("order:42"));
    metered.time.advanceTimeBy(TTL.dividedBy(3));

    assertThat(observations)
        .hasObservationWithNameEqualTo(HOLDING)
        .that()
        .hasLowCardinalityKeyValue("outcome", "lost")
        .hasLowCardinalityKeyValue("reason", "taken")
        .hasBeenStopped()
        .assertThatError()
        .hasMessage("the lock was lost: taken");
  }

  @Test
  void keysAreShownOnlyIfEnabled() {
    MeteredLocker showingKeys = observed(b -> b.showKeys(true));

    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
    assertEveryObservation(
        ACQUIRING, it -> it.hasOnlyKeys("key.group", "mode", "outcome", "reason"));
    assertEveryObservation(HOLDING, it -> it.hasOnlyKeys("key.group", "mode", "outcome", "reason"));

    showingKeys.run(showingKeys.locker.withLock(List.of("b", "c"), TTL, Mono.empty()));
    assertThat(observations)
        .hasAnObservation(it -> it.hasHighCardinalityKeyValue("monolock.keys", "b,c"));
  }

  private static class TeamConvention implements LockObservationConvention {
    @Override
    public LockObservationDocumentation observation() {
      return LockObservationDocumentation.ACQUIRING;
    }

    @Override
    public String getName() {
      return "team.lock";
    }

    @Override
    public KeyValues getLowCardinalityKeyValues(LockObservationContext context) {
      return LockObservationConvention.super
          .getLowCardinalityKeyValues(context)
          .and(KeyValue.of("team", "shop"));
    }
  }

  private static final class GlobalTeamConvention extends TeamConvention
      implements GlobalObservationConvention<LockObservationContext> {}

  @Test
  void builderConventionOverridesObservationName() {
    MeteredLocker metered = observed(b -> b.convention(new TeamConvention()));

    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));

    assertThat(observations)
        .hasObservationWithNameEqualTo("team.lock")
        .that()
        .hasLowCardinalityKeyValue("team", "shop")
        .hasLowCardinalityKeyValue("outcome", "granted");
    assertThat(observations).hasNumberOfObservationsWithNameEqualTo(HOLDING, 1);
  }

  @Test
  void globalConventionOverridesObservationName() {
    observations.observationConfig().observationConvention(new GlobalTeamConvention());

    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));

    assertThat(observations)
        .hasNumberOfObservationsWithNameEqualTo("team.lock", 1)
        .hasNumberOfObservationsWithNameEqualTo(HOLDING, 1);
  }

  @Test
  void disabledObservationsRecordNothing() {
    observations
        .observationConfig()
        .observationPredicate((name, context) -> !name.startsWith("monolock"));

    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));

    assertThat(observations).doesNotHaveAnyObservation();
    Assertions.assertThat(metered.observer.size()).isZero();
  }

  @Test
  @SuppressWarnings("deprecation") // Micrometer 1.15 has no replacement
  void observationMetersDoNotCollideWithObserverMeters() {
    PrometheusMeterRegistry prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    observations
        .observationConfig()
        .observationHandler(new DefaultMeterObservationHandler(prometheus));

    try (CapturedLog log = new CapturedLog()) {
      MeteredLocker metered = new MeteredLocker(prometheus, b -> b.observations(observations));
      metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
      Assertions.assertThat(log.lines("WARN")).isEmpty();
    }

    Assertions.assertThat(prometheus.scrape())
        .contains("monolock_acquiring_seconds_count{", "monolock_wait_seconds_count{")
        .contains("monolock_holding_seconds_count{", "monolock_hold_seconds_count{");
  }
}
