// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Each locking method has overloads for one or several keys, for the defaults, a TTL or options,
 * and for each body type.
 */
class LockerOverloadsTest {

  private static final Duration DEFAULT = Duration.ofSeconds(35);
  private static final Duration TTL = Duration.ofSeconds(40);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(60));

  private static final Map<Class<?>, Object> ARGUMENTS =
      Map.of(
          Supplier.class,
          (Supplier<CompletionStage<String>>) () -> CompletableFuture.completedFuture("body"),
          String.class,
          "a",
          Collection.class,
          List.of("a", "b"),
          Duration.class,
          TTL,
          LockOptions.class,
          OPTIONS,
          Mono.class,
          Mono.just("body"),
          Flux.class,
          Flux.just("body"),
          Function.class,
          (Function<Lock, Mono<String>>) lock -> Mono.just("body"));

  /** The body types that each method accepts. */
  private static final Map<String, Set<Class<?>>> BODIES =
      Map.of(
          "tryAcquire", Set.of(),
          "acquire", Set.of(),
          "withLock", Set.of(Mono.class, Function.class),
          "withLockFuture", Set.of(Supplier.class),
          "tryWithLock", Set.of(Mono.class, Function.class),
          "withLockMany", Set.of(Flux.class, Function.class));

  private final Map<String, Duration> requestedTtls = new HashMap<>();

  private final ReactiveLocker locker =
      ReactiveLocker.builder(
              new DelegatingLockStore(InMemoryLockStore.create()) {
                @Override
                public Mono<Grant> acquire(AcquireRequest request) {
                  request.keys().asSet().forEach(key -> requestedTtls.put(key, request.ttl()));
                  return super.acquire(request);
                }
              })
          .defaults(LockOptions.of(DEFAULT))
          .build();

  @AfterEach
  void close() {
    locker.close().block(TTL);
  }

  static Stream<Method> overloads() {
    return Stream.of(ReactiveLocker.class.getMethods())
        .filter(method -> BODIES.containsKey(method.getName()));
  }

  private static String signature(Method method) {
    return method.getName()
        + Stream.of(method.getParameterTypes())
            .map(Class::getSimpleName)
            .collect(Collectors.joining(", ", "(", ")"));
  }

  @Test
  void allOverloadsExist() {
    Set<String> expected =
        BODIES.entrySet().stream()
            .flatMap(
                entry ->
                    Stream.of("String", "Collection")
                        .flatMap(
                            keys ->
                                Stream.of("", ", Duration", ", LockOptions")
                                    .map(optionsType -> entry.getKey() + "(" + keys + optionsType))
                        .flatMap(
                            start ->
                                entry.getValue().isEmpty()
                                    ? Stream.of(start + ")")
                                    : entry.getValue().stream()
                                        .map(body -> start + ", " + body.getSimpleName() + ")")))
            .collect(Collectors.toSet());

    assertThat(overloads().map(LockerOverloadsTest::signature))
        .containsExactlyInAnyOrderElementsOf(expected);
  }

  @ParameterizedTest
  @MethodSource("overloads")
  void overloadLocksGivenKeysWithGivenTtl(Method overload) throws ReflectiveOperationException {
    Object[] arguments = Stream.of(overload.getParameterTypes()).map(ARGUMENTS::get).toArray();
    List<Class<?>> types = List.of(overload.getParameterTypes());

    Object value = Flux.from((Publisher<?>) overload.invoke(locker, arguments)).blockFirst(TTL);

    assertThat(requestedTtls.keySet())
        .isEqualTo(types.contains(String.class) ? Set.of("a") : Set.of("a", "b"));
    assertThat(requestedTtls.values())
        .containsOnly(
            types.contains(Duration.class)
                ? TTL
                : types.contains(LockOptions.class) ? OPTIONS.ttl() : DEFAULT);
    if (value instanceof Lock lock) {
      assertThat(lock.isValid()).isTrue();
    } else {
      assertThat(value).isEqualTo("body");
    }
  }

  @ParameterizedTest
  @MethodSource("overloads")
  void nullArgumentIsRejectedAtAssembly(Method overload) {
    for (int i = 0; i < overload.getParameterCount(); i++) {
      Object[] arguments = Stream.of(overload.getParameterTypes()).map(ARGUMENTS::get).toArray();
      arguments[i] = null;

      assertThatThrownBy(() -> overload.invoke(locker, arguments))
          .as("argument %d of %s", i, overload)
          .isInstanceOf(InvocationTargetException.class)
          .cause()
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(parameterName(overload.getParameterTypes()[i]));
    }
    assertThat(requestedTtls).isEmpty();
  }

  @Test
  void futureIsStartedUnderLockAndOutlastsCancellation() {
    CompletableFuture<String> future = new CompletableFuture<>();
    Disposable caller =
        locker
            .withLockFuture("a", () -> requestedTtls.containsKey("a") ? future : null)
            .subscribe(value -> {}, error -> {});

    await().until(() -> future.getNumberOfDependents() > 0);
    assertThat(locker.inspect("a").block(TTL)).isNotNull();
    caller.dispose();

    assertThat(locker.inspect("a").block(TTL)).isNotNull();
    assertThat(future.complete("late")).isTrue();
    await().until(() -> locker.inspect("a").blockOptional(TTL).isEmpty());
  }

  @Test
  void nullFutureFailsWithDescriptiveError() {
    assertThatThrownBy(() -> locker.withLockFuture("a", () -> null).block(TTL))
        .hasMessageContaining("returned null instead of a CompletionStage");
  }

  private static String parameterName(Class<?> type) {
    if (type == String.class || type == Collection.class) {
      return "key";
    }
    if (type == Supplier.class) {
      return "work";
    }
    return type == Duration.class ? "ttl" : type == LockOptions.class ? "options" : "body";
  }
}
