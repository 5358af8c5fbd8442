// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.CurrentLock;
import io.monolock.spring.Locked;
import io.monolock.store.LockStore;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.annotation.AliasFor;
import org.springframework.test.util.AopTestUtils;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.test.StepVerifier;

/** Which methods {@code @Locked} applies to, and the duration, locker and keys of their locks. */
class LockedTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport()
          .withPropertyValues("monolock.wait-at-most=0s", "app.wait=0s", "app.name=shop")
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  static class OrderService {

    final AtomicInteger calls = new AtomicInteger();
    final Sinks.One<String> outcome = Sinks.one();
    final Sinks.Many<String> steps = Sinks.many().unicast().onBackpressureBuffer();

    @Locked(keys = "'order:' + #id", finishOnCancel = false)
    Mono<String> pay(long id) {
      calls.incrementAndGet();
      return outcome.asMono();
    }

    @Locked(keys = "'order:' + #id")
    Flux<String> follow(long id) {
      return steps.asFlux();
    }

    @Locked(keys = "'order:' + #id", finishOnCancel = true)
    Mono<String> payDespiteCancel(long id) {
      return outcome.asMono();
    }

    @Locked(keys = "'order:' + #id")
    Mono<String> throwing(long id) throws Exception {
      throw new IOException("no payment");
    }

    @Locked(keys = "'order:' + #id")
    Mono<String> missing(long id) {
      return null;
    }

    @Locked(keys = "'order:' + #id")
    Mono<String> current(long id) {
      return CurrentLock.get().map(lock -> lock.keys().toString());
    }

    Mono<String> unlocked(long id) {
      return outcome.asMono();
    }
  }

  private void withOrders(Scenario scenario) {
    runner
        .withBean(OrderService.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              OrderService orders = context.getBean(OrderService.class);
              OrderService target = AopTestUtils.getTargetObject(orders);
              scenario.run(orders, target, context.getBean(LockStore.class));
            });
  }

  private interface Scenario {
    void run(OrderService orders, OrderService target, LockStore store) throws Exception;
  }

  private static boolean isHeld(LockStore store, String key) {
    return Boolean.TRUE.equals(store.inspect(key).hasElement().block(TIMEOUT));
  }

  @Test
  void callWithoutSubscriptionAcquiresNoLock() {
    withOrders(
        (orders, target, store) -> {
          Mono<String> unused = orders.pay(42);
          assertThat(orders.unlocked(42)).isNotNull();
          assertThat(isHeld(store, "order:42")).isFalse();
        });
  }

  @Test
  void lockIsHeldForMonoSubscription() {
    withOrders(
        (orders, target, store) ->
            StepVerifier.create(orders.pay(42))
                .expectSubscription()
                .then(() -> await().until(() -> isHeld(store, "order:42")))
                .then(() -> target.outcome.tryEmitValue("paid"))
                .expectNext("paid")
                .then(() -> assertThat(isHeld(store, "order:42")).isFalse())
                .expectComplete()
                .verify(TIMEOUT));
  }

  @Test
  void lockIsHeldForFluxSubscription() {
    withOrders(
        (orders, target, store) -> {
          StepVerifier.create(orders.follow(42))
              .then(() -> target.steps.tryEmitNext("packed"))
              .expectNext("packed")
              .then(() -> assertThat(isHeld(store, "order:42")).isTrue())
              .then(() -> target.steps.tryEmitComplete())
              .expectComplete()
              .verify(TIMEOUT);
          assertThat(isHeld(store, "order:42")).isFalse();
        });
  }

  @Test
  void eachSubscriptionInvokesMethod() {
    withOrders(
        (orders, target, store) -> {
          target.outcome.tryEmitValue("paid");
          Mono<String> payment = orders.pay(42);
          assertThat(payment.repeat(2).collectList().block(TIMEOUT))
              .containsExactly("paid", "paid", "paid");
          assertThat(target.calls).hasValue(3);
        });
  }

  @Test
  void secondCallFailsWhileLockIsHeld() {
    withOrders(
        (orders, target, store) -> {
          Disposable first = orders.pay(42).subscribe(paid -> {}, e -> {});
          await().until(() -> isHeld(store, "order:42"));
          StepVerifier.create(orders.pay(42))
              .expectErrorSatisfies(
                  e ->
                      assertThat(e)
                          .isInstanceOfSatisfying(
                              LockNotAcquiredException.class,
                              busy -> assertThat(busy.keys()).containsExactly("order:42")))
              .verify(TIMEOUT);
          first.dispose();
        });
  }

  @Test
  void cancellationReleasesLock() {
    withOrders(
        (orders, target, store) -> {
          Disposable first = orders.pay(42).subscribe(paid -> {}, e -> {});
          await().until(() -> isHeld(store, "order:42"));
          first.dispose();
          await().until(() -> !isHeld(store, "order:42"));
        });
  }

  @Test
  void finishOnCancelKeepsLockUntilWorkEnds() {
    withOrders(
        (orders, target, store) -> {
          Disposable first = orders.payDespiteCancel(42).subscribe(paid -> {}, e -> {});
          await().until(() -> target.outcome.currentSubscriberCount() == 1);
          first.dispose();
          await().during(Duration.ofMillis(100)).until(() -> isHeld(store, "order:42"));
          target.outcome.tryEmitValue("paid");
          await().until(() -> !isHeld(store, "order:42"));
        });
  }

  @Test
  void thrownExceptionIsSignalledAndReleasesLock() {
    withOrders(
        (orders, target, store) -> {
          StepVerifier.create(orders.throwing(42)).expectErrorMessage("no payment").verify(TIMEOUT);
          assertThat(isHeld(store, "order:42")).isFalse();
        });
  }

  @Test
  void currentLockIsAvailableInContext() {
    withOrders(
        (orders, target, store) ->
            assertThat(orders.current(42).block(TIMEOUT)).isEqualTo("[order:42]"));
  }

  @Test
  void nullResultFailsWithMethodName() {
    withOrders(
        (orders, target, store) ->
            StepVerifier.create(orders.missing(42))
                .expectErrorMessage(
                    "@Locked on "
                        + OrderService.class.getName()
                        + ".missing(long): the method must not"
                        + " return null")
                .verify(TIMEOUT));
  }

  interface Tickets {
    @Locked(keys = "'seat:' + #p0")
    Mono<String> sell(int seat);
  }

  static class InterfaceAnnotatedOffice implements Tickets {
    @Override
    public Mono<String> sell(int place) {
      return Mono.just("sold");
    }
  }

  @Locked(keys = "'seat:' + #seat", ttl = "1m")
  @Retention(RetentionPolicy.RUNTIME)
  @interface SeatLocked {
    @AliasFor(annotation = Locked.class)
    String waitAtMost() default "5s";
  }

  static class Counter {
    @SeatLocked(waitAtMost = "${app.wait}")
    Mono<String> sell(int seat) {
      return Mono.just("sold");
    }
  }

  private <T> void assertCallIsLocked(
      ApplicationContextRunner runner,
      Class<T> type,
      java.util.function.Function<T, Mono<?>> call) {
    runner.run(
        context -> {
          assertThat(context).hasNotFailed();
          T office = context.getBean(type);
          ReactiveLocker locker = context.getBean(ReactiveLocker.class);
          assertThat(call.apply(office).block(TIMEOUT)).isEqualTo("sold");
          locker.acquire("seat:7", TIMEOUT).block(TIMEOUT);
          StepVerifier.create(call.apply(office))
              .expectError(LockNotAcquiredException.class)
              .verify(TIMEOUT);
        });
  }

  @Test
  void interfaceAnnotationAppliesWithClassProxy() {
    assertCallIsLocked(
        runner.withBean(InterfaceAnnotatedOffice.class),
        InterfaceAnnotatedOffice.class,
        office -> office.sell(7));
  }

  @Test
  void interfaceAnnotationAppliesWithJdkProxy() {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=false")
            .withBean(Tickets.class, InterfaceAnnotatedOffice::new),
        Tickets.class,
        office -> {
          assertThat(AopUtils.isJdkDynamicProxy(office)).isTrue();
          return office.sell(7);
        });
  }

  static class AnnotatedOffice implements Plain {
    @Override
    @Locked(keys = "'seat:' + #seat")
    public Mono<String> sell(int seat) {
      return Mono.just("sold");
    }
  }

  interface Plain {
    Mono<String> sell(int place);
  }

  @Test
  void classAnnotationAppliesWithJdkProxy() {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=false")
            .withBean(Plain.class, AnnotatedOffice::new),
        Plain.class,
        office -> office.sell(7));
  }

  static final class FinalOffice implements Plain {
    @Override
    @Locked(keys = "'seat:' + #seat")
    public Mono<String> sell(int seat) {
      return Mono.just("sold");
    }
  }

  @Test
  void finalClassIsLockedThroughJdkProxy() {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=false")
            .withBean(Plain.class, FinalOffice::new),
        Plain.class,
        office -> office.sell(7));
  }

  @Test
  void composedAnnotationWithPlaceholderApplies() {
    assertCallIsLocked(runner.withBean(Counter.class), Counter.class, counter -> counter.sell(7));
  }

  static class NamedLockerOffice {
    @Locked(keys = "'seat:7'", locker = "second", waitAtMost = "0s")
    Mono<String> sell() {
      return Mono.just("sold");
    }
  }

  @Test
  void lockerAttributeSelectsLocker() {
    ReactiveLocker first = ReactiveLocker.create(InMemoryLockStore.create());
    ReactiveLocker second = ReactiveLocker.create(InMemoryLockStore.create());
    runner
        .withBean("first", ReactiveLocker.class, () -> first)
        .withBean("second", ReactiveLocker.class, () -> second)
        .withBean(NamedLockerOffice.class)
        .run(
            context -> {
              first.acquire("seat:7", TIMEOUT).block(TIMEOUT);
              NamedLockerOffice namedLockerOffice = context.getBean(NamedLockerOffice.class);
              assertThat(namedLockerOffice.sell().block(TIMEOUT)).isEqualTo("sold");
              second.acquire("seat:7", TIMEOUT).block(TIMEOUT);
              StepVerifier.create(namedLockerOffice.sell())
                  .expectError(LockNotAcquiredException.class)
                  .verify(TIMEOUT);
            });
  }

  @Test
  void ambiguousLockerFailsAtStartup() {
    runner
        .withBean("reports", ReactiveLocker.class, LockedTest::anotherLocker)
        .withBean(AnnotatedOffice.class)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll(
                        ".sell(int) matches several ReactiveLocker beans",
                        "reports",
                        "monolockLocker",
                        "@Primary",
                        "locker = "));
  }

  @Test
  void lockerThatIsNotDefaultCandidateIsNotUsedByDefault() {
    assertCallIsLocked(
        runner
            .withBean(
                "reports",
                ReactiveLocker.class,
                LockedTest::anotherLocker,
                definition -> ((AbstractBeanDefinition) definition).setDefaultCandidate(false))
            .withBean(AnnotatedOffice.class),
        AnnotatedOffice.class,
        office -> office.sell(7));
  }

  @Test
  void primaryLockerBeanIsUsedByDefault() {
    assertCallIsLocked(
        runner
            .withBean(
                "reports",
                ReactiveLocker.class,
                () ->
                    ReactiveLocker.builder(InMemoryLockStore.create())
                        .defaults(LockOptions.of(TIMEOUT).waitAtMost(Duration.ZERO))
                        .build(),
                definition -> definition.setPrimary(true))
            .withBean(AnnotatedOffice.class),
        AnnotatedOffice.class,
        office -> office.sell(7));
  }

  private static ReactiveLocker anotherLocker() {
    return ReactiveLocker.create(InMemoryLockStore.create());
  }

  @Test
  void unknownLockerNameFailsAtStartup() {
    runner
        .withBean(NamedLockerOffice.class)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessage(
                        "@Locked on "
                            + NamedLockerOffice.class.getName()
                            + ".sell() needs a ReactiveLocker bean named second"));
  }

  @Test
  void missingLockerFailsAtStartup() {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(LockedAutoConfiguration.class))
        .withBean(InterfaceAnnotatedOffice.class)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContaining(
                        ".sell(int) needs a ReactiveLocker bean, but there is none"));
  }

  static class Readers {
    @Locked(key = "seat:7", permits = 5)
    Mono<String> byPermit() {
      return fencingToken();
    }

    @Locked(keys = "#seats", shared = true)
    Mono<String> shared(List<String> seats) {
      return fencingToken();
    }

    private static Mono<String> fencingToken() {
      return CurrentLock.get().map(lock -> lock.fencingToken().isPresent() ? "fenced" : "not");
    }
  }

  @Test
  void defaultFencingSkipsLocksThatCannotBeFenced() {
    runner
        .withPropertyValues("monolock.fenced=true")
        .withBean(Readers.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              Readers readers = context.getBean(Readers.class);
              assertThat(readers.byPermit().block(TIMEOUT)).isEqualTo("not");
              assertThat(readers.shared(List.of("a", "b")).block(TIMEOUT)).isEqualTo("not");
              assertThat(readers.shared(List.of("a")).block(TIMEOUT)).isEqualTo("fenced");
            });
  }

  static class Several {

    final AtomicInteger calls = new AtomicInteger();

    @Locked(keys = {"'a:' + #one", "#many", "#p2"})
    Mono<Integer> byAll(long one, List<String> many, Object... others) {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(keys = "#root.methodName + ':' + #root.args[0] + ':' + #root.targetClass.simpleName")
    Mono<Integer> byRoot(Object value) {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(keys = "@prefix + #value")
    Mono<Integer> byBean(Object value) {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(keys = "#value")
    Mono<Integer> byValue(Object value) {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(key = "${app.name}:job #1 at 100%")
    Mono<Integer> byText() {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(
        keys =
            "{method.name, args[0], toString().isEmpty() ? targetClass : 'x', #many.![length()],"
                + " #many.?[isEmpty()].size(), T(java.util.Map).of('a', 1)[a], {b: 2}[b]}"
                + ".get(0)")
    Mono<Integer> byAllSorts(String first, List<String> many) {
      return Mono.fromCallable(calls::incrementAndGet);
    }

    @Locked(keys = "#value.id")
    Mono<Integer> byField(Object value) {
      return Mono.fromCallable(calls::incrementAndGet);
    }
  }

  private void withHeldKeys(Consumer<Several> steps, String... held) {
    runner
        .withBean(Several.class)
        .withBean("prefix", String.class, () -> "shop:")
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              ReactiveLocker locker = context.getBean(ReactiveLocker.class);
              for (String key : held) {
                locker.acquire(key, TIMEOUT).block(TIMEOUT);
              }
              steps.accept(context.getBean(Several.class));
            });
  }

  private static void assertBusy(String key, Mono<?> call) {
    StepVerifier.create(call)
        .expectErrorSatisfies(
            e ->
                assertThat(e)
                    .isInstanceOfSatisfying(
                        LockNotAcquiredException.class,
                        busy -> assertThat(busy.keys()).contains(key)))
        .verify(TIMEOUT);
  }

  @Test
  void multipleExpressionsAndCollectionsYieldMultipleKeys() {
    withHeldKeys(
        bean -> {
          assertBusy("a:1", bean.byAll(1, List.of("free"), "other"));
          assertBusy("b", bean.byAll(2, List.of("free", "b"), "other"));
          assertBusy("3", bean.byAll(2, List.of("free"), 3, 4L));
          assertThat(bean.byAll(2, List.of("free"), "other").block(TIMEOUT)).isEqualTo(1);
        },
        "a:1",
        "b",
        "3");
  }

  @Test
  void expressionsCanReferToRootAndBeans() {
    withHeldKeys(
        bean -> {
          assertBusy("byRoot:7:Several", bean.byRoot(7));
          assertBusy("shop:7", bean.byBean(7));
        },
        "byRoot:7:Several",
        "shop:7");
  }

  @Test
  void literalKeyIsNotParsedAsExpression() {
    withHeldKeys(bean -> assertBusy("shop:job #1 at 100%", bean.byText()), "shop:job #1 at 100%");
  }

  @Test
  void namesNotEvaluatedOnRootPassValidation() {
    withHeldKeys(
        bean -> assertBusy("byAllSorts", bean.byAllSorts("a", List.of("b"))), "byAllSorts");
  }

  private enum Hall {
    GREAT {
      @Override
      public String toString() {
        return "the great hall";
      }
    }
  }

  @Test
  void enumKeyUsesConstantName() {
    withHeldKeys(bean -> assertBusy("GREAT", bean.byValue(Hall.GREAT)), "GREAT");
  }

  private static void assertRejected(Mono<?> call, String expression, String reason) {
    StepVerifier.create(call)
        .expectErrorSatisfies(
            e ->
                assertThat(e)
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("@Locked on " + Several.class.getName())
                    .hasMessageContaining("the expression \"" + expression + "\"")
                    .hasMessageContaining(reason))
        .verify(TIMEOUT);
  }

  @Test
  void invalidKeyFailsWithMethodAndExpression() {
    withHeldKeys(
        bean -> {
          assertRejected(bean.byValue(null), "#value", "got null");
          assertRejected(bean.byValue(""), "#value", "got an empty string");
          assertRejected(bean.byValue(List.of()), "#value", "got none");
          assertRejected(bean.byValue(new String[0]), "#value", "got none");
          assertRejected(
              bean.byValue(IntStream.range(0, 5_000).toArray()),
              "#value",
              "at most 1024 keys, got 5000");
          assertRejected(bean.byValue(List.of("a", "")), "#value", "got an empty string");
          assertRejected(
              bean.byValue(new Object()), "#value", "got java.lang.Object. Use a property");
          assertRejected(bean.byField("text"), "#value.id", "failed");
          Several target = AopTestUtils.getTargetObject(bean);
          assertThat(target.calls).hasValue(0);
        });
  }
}
