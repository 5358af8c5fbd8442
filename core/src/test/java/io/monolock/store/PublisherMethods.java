// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** Calls every method of a type that returns a publisher, so that a test covers new methods too. */
public final class PublisherMethods {

  /** Passed for every string, as it is both a valid key and a valid token. */
  public static final String KEY = "k".repeat(22);

  private static final Duration TTL = Duration.ofSeconds(30);

  /**
   * An object in the state under test.
   *
   * @param await subscribes, and returns once the publisher has terminated or clearly will not
   */
  public record Subject(Object target, Function<Flux<?>, ?> await) {}

  private PublisherMethods() {}

  /**
   * Asserts that each publisher has the same outcome with and without a downstream {@code
   * onErrorContinue}.
   */
  public static void assertImmuneToOnErrorContinue(
      Class<?> type, Supplier<Subject> subjects, String... except) {
    List<Method> methods =
        Stream.of(type.getMethods())
            .filter(method -> Publisher.class.isAssignableFrom(method.getReturnType()))
            .filter(method -> !List.of(except).contains(method.getName()))
            .filter(method -> !Modifier.isStatic(method.getModifiers()))
            .toList();
    assertThat(methods).isNotEmpty();
    for (Method method : methods) {
      assertThat(outcome(subjects.get(), method, true))
          .as("%s", method)
          .isEqualTo(outcome(subjects.get(), method, false));
    }
  }

  private static String outcome(Subject subject, Method method, boolean withOnErrorContinue) {
    List<String> outcome = new CopyOnWriteArrayList<>();
    Flux<?> call = Flux.defer(() -> call(subject.target(), method));
    if (withOnErrorContinue) {
      call = call.onErrorContinue((error, element) -> outcome.add("dropped an error"));
    }
    Object unused =
        subject
            .await()
            .apply(
                call.doOnComplete(() -> outcome.add("completed"))
                    .doOnError(error -> outcome.add(error.getClass().getSimpleName()))
                    .onErrorComplete());
    return outcome.toString();
  }

  private static Publisher<?> call(Object target, Method method) {
    Object[] arguments =
        Stream.of(method.getParameterTypes()).map(PublisherMethods::argument).toArray();
    try {
      return (Publisher<?>) method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      return Mono.error(e.getCause());
    } catch (IllegalAccessException e) {
      throw new LinkageError(method + " is not public", e);
    }
  }

  private static Object argument(Class<?> type) {

    if (type == List.class) {
      return List.of(new ExtendRequest(LockKeys.of(KEY), KEY, TTL, Context.empty()));
    }
    Function<Object, Mono<?>> body = lock -> Mono.empty();
    Collection<String> keys = List.of(KEY);
    return Stream.of(
            KEY,
            keys,
            LockKeys.of(KEY),
            TTL,
            LockOptions.of(TTL),
            new AcquireRequest(LockKeys.of(KEY), KEY, "", TTL, false),
            new ExtendRequest(LockKeys.of(KEY), KEY, TTL),
            new ReleaseRequest(LockKeys.of(KEY), KEY, TTL),
            Mono.empty(),
            Flux.empty(),
            body)
        .filter(type::isInstance)
        .findFirst()
        .orElseThrow(() -> new AssertionError("no argument of " + type));
  }
}
