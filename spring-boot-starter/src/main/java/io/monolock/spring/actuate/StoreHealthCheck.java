// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockerHealth;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.shutdown.SharedStore;
import io.monolock.store.LockStore;
import io.monolock.store.StoreHealth;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.env.Environment;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Checks one store, independently of the health API of a Spring Boot version. */
record StoreHealthCheck(LockStore store, Duration timeout, ConfigurableListableBeanFactory beans) {

  static final String FAILURE_MESSAGE = "Lock store health check failed";

  static Duration commandTimeout(Environment environment) {
    String text =
        Binder.get(environment).bind("monolock.command-timeout", String.class).orElseGet(() -> "");
    return text.isBlank() ? Duration.ofSeconds(2) : DurationStyle.detectAndParse(text.strip());
  }

  /** Emits the details if the store is up, fails if it is down, and is empty if that is unknown. */
  Mono<Map<String, Object>> details() {
    return Mono.defer(store::health)
        .timeout(timeout, Mono.error(this::noAnswer))
        .timed()
        .zipWhen(
            health -> warnings(),
            (health, warnings) -> describe(health.get(), health.elapsed(), warnings))
        // Leave the store's event loop.
        .publishOn(Schedulers.parallel());
  }

  /** Neither a warning nor a failure to read the server's settings takes the instance down. */
  private Mono<List<String>> warnings() {
    return Flux.defer(() -> Flux.fromStream(failedAcquisitions()).distinct())
        .concatWith(Flux.defer(store::warnings))
        .take(timeout)
        .onErrorComplete()
        .collectSortedList();
  }

  /** Asks the locker beans, without creating a lazy one. */
  private Stream<String> failedAcquisitions() {
    return Stream.of(beans.getBeanNamesForType(ReactiveLocker.class, false, false))
        .flatMap(this::failedAcquisitionsOf);
  }

  /** Names a locker whose store is no bean, because it may be a decorator of this store. */
  private Stream<String> failedAcquisitionsOf(String name) {
    Object bean = beans.getSingleton(name);
    if (bean == null || !(unwrapped(bean) instanceof LockerHealth locker)) {
      return Stream.empty();
    }
    Stream<String> failures = locker.failedAcquisitions().stream();
    if (uses(locker, store)) {
      return failures;
    }
    return Stream.of(beans.getBeanNamesForType(LockStore.class, false, false))
            .anyMatch(
                other ->
                    beans.getSingleton(other) instanceof LockStore known && uses(locker, known))
        ? Stream.empty()
        : failures.map(failure -> "Locker '" + name + "': " + failure);
  }

  private static boolean uses(LockerHealth locker, LockStore store) {
    return List.of(store, new SharedStore(store)).contains(locker.store());
  }

  private static Object unwrapped(Object locker) {
    Object target = AopProxyUtils.getSingletonTarget(locker);
    if (target != null) {
      return unwrapped(target);
    }
    return locker instanceof ReentrantLocker view ? unwrapped(view.unwrap()) : locker;
  }

  private TimeoutException noAnswer() {
    return new TimeoutException("no answer within " + timeout.toMillis() + " ms");
  }

  private static Map<String, Object> describe(
      StoreHealth health, Duration roundTrip, List<String> warnings) {
    Map<String, Object> details = new LinkedHashMap<>();
    details.put("topology", health.topology());
    details.put("roundTripMillis", TimeUnit.MICROSECONDS.convert(roundTrip) / 1_000.0);
    details.put("wakeUps", health.wakeUps().map(on -> on ? "on" : "off").orElse("not needed yet"));
    if (!warnings.isEmpty()) {
      details.put("warnings", warnings);
    }
    return details;
  }
}
