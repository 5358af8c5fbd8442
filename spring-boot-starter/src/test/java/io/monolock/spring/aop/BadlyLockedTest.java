// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.PackagePrivatelyLocked;
import io.monolock.store.LockStore;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.http.ResponseEntity;
import org.springframework.scheduling.annotation.Async;
import reactor.core.publisher.Mono;

/** What can never work fails the start of the application, which says where and why. */
class BadlyLockedTest {

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  private void fails(Class<?> type, String method, String... why) {
    fails(runner.withBean(type), type, method, why);
  }

  private static void fails(
      ApplicationContextRunner withType, Class<?> type, String method, String... why) {
    withType.run(
        context ->
            assertThat(causesOf(context.getStartupFailure()))
                .filteredOn(e -> String.valueOf(e.getMessage()).startsWith("@Locked on "))
                .first()
                .satisfies(
                    e ->
                        assertThat(e)
                            .hasMessageStartingWith("@Locked on " + type.getName() + "." + method)
                            .hasMessageContainingAll(why)));
  }

  private static Stream<Throwable> causesOf(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause);
  }

  static class ReturnsDeferredBody {
    @Locked(keys = "'a'")
    Mono<String> fine() {
      return Mono.empty();
    }

    @Locked(keys = "'a'")
    ResponseEntity<Mono<String>> text(int one, String two) {
      return ResponseEntity.ok(fine());
    }
  }

  static class ReturnsStream {
    @Locked(key = "a")
    Stream<String> rows() {
      return Stream.of();
    }
  }

  static class SkipsPrimitive {
    @Locked(key = "a", onBusy = Locked.OnBusy.SKIP)
    int count() {
      return 0;
    }
  }

  static class InterruptsMono {
    @Locked(key = "a", interruptOnLoss = true)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void attributeDoesNotFitTheReturnType() {
    fails(SkipsPrimitive.class, "count()", "int is never null");
    fails(InterruptsMono.class, "work()", "only to blocking methods");
  }

  static class ReturnsFuture {
    @Locked(keys = "'a'")
    Future<String> future() {
      return CompletableFuture.completedFuture("");
    }
  }

  @Test
  void anotherReturnType() {
    fails(
        ReturnsDeferredBody.class,
        "text(int, String)",
        "returns org.springframework.http.ResponseEntity",
        "return a Mono, a Flux or a CompletableFuture",
        "after the lock is released");
    fails(ReturnsStream.class, "rows()", "returns java.util.stream.Stream");
    fails(ReturnsFuture.class, "future()", "returns java.util.concurrent.Future");
  }

  static class IsAsync {
    @Async
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Async
  static class IsAllAsync {
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void asyncMethodWithAReactiveResult() {
    for (Class<?> type : List.of(IsAsync.class, IsAllAsync.class)) {
      fails(type, "work()", "@Async does not support reactive results");
    }
  }

  static class KeepsAPermit {
    @Locked(key = "a", permits = 3, holdUntilCommit = true)
    void work() {}
  }

  @Test
  void permitCannotBeHeldUntilTheCommit() {
    fails(KeepsAPermit.class, "work()", "holdUntilCommit", "permits = 3");
  }

  static class IsPrivate {
    @Locked(keys = "'a'")
    private Mono<String> work() {
      return Mono.empty();
    }
  }

  static class IsFinal {
    @Locked(keys = "'a'")
    final Mono<String> work() {
      return Mono.empty();
    }
  }

  static class IsStatic {
    @Locked(keys = "'a'")
    static Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void aMethodThatCannotBeOverridden() {
    for (Class<?> type : List.of(IsPrivate.class, IsFinal.class, IsStatic.class)) {
      fails(type, "work()", "private, final or static", "open");
    }
  }

  static class OfAnotherPackage extends PackagePrivatelyLocked {}

  @Test
  void aMethodThatOnlyAnotherPackageMayOverride() {
    fails(OfAnotherPackage.class, "work()", "package of " + PackagePrivatelyLocked.class.getName());
  }

  static final class FinalClass {
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  record FinalRecord(int number) {
    FinalRecord() {
      this(1);
    }

    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static sealed class SealedClass permits OfSealed {
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static final class OfSealed extends SealedClass {}

  static class Singleton {
    static final Singleton ONE = new Singleton();

    private Singleton() {}

    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void aClassThatCannotBeExtended() {
    for (Class<?> type : List.of(FinalClass.class, FinalRecord.class, SealedClass.class)) {
      fails(type, "work()", "its class is final or sealed", "Make the class extensible");
    }
    fails(
        runner.withBean(Singleton.class, () -> Singleton.ONE),
        Singleton.class,
        "work()",
        "only private constructors");
  }

  static class UnknownVariable {
    @Locked(keys = {"'a'", "'order:' + #order.id"})
    Mono<String> work(long id) {
      return Mono.empty();
    }
  }

  static class BadExpression {
    @Locked(keys = "'order:' + ")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class NoExpression {
    @Locked(keys = {})
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class EmptyExpression {
    @Locked(keys = "")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void anExpressionThatCannotGiveAKey() {
    fails(
        UnknownVariable.class,
        "work(long)",
        "\"'order:' + #order.id\"",
        "unknown variable #order",
        "[id, p0, a0, root, this]",
        "-parameters");
    fails(BadExpression.class, "work()", "cannot be parsed");
    fails(NoExpression.class, "work()", "(SpEL expressions); found neither");
    fails(EmptyExpression.class, "work()", "cannot be parsed");
  }

  static class TextAsExpression {
    @Locked(keys = "nightly")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TextAsSubtraction {
    @Locked(keys = "nightly-job")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TextAsPath {
    @Locked(keys = {"'a'", "method + reports.nightly"})
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TextAsCall {
    @Locked(keys = "#p0.concat(nightly(7))")
    Mono<String> work(String id) {
      return Mono.empty();
    }
  }

  static class TextWithColon {
    @Locked(keys = "nightly:job")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class ParameterWithoutSign {
    @Locked(keys = "'order:' + id")
    Mono<String> work(long id) {
      return Mono.empty();
    }
  }

  @Test
  void aTextThatIsNotQuoted() {
    fails(
        TextAsExpression.class,
        "work()",
        "refers to nightly,",
        "key = \"nightly\"",
        "keys = \"'nightly'\"");
    fails(TextAsSubtraction.class, "work()", "refers to nightly,", "key = \"nightly-job\"");
    fails(TextAsPath.class, "work()", "refers to reports,");
    fails(TextAsCall.class, "work(String)", "refers to nightly,");
    fails(TextWithColon.class, "work()", "cannot be parsed", "key = \"nightly:job\"");
    fails(ParameterWithoutSign.class, "work(long)", "refers to id,", "the parameter is #id");
  }

  static class BothKinds {
    @Locked(key = "a", keys = "'b'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class ExpressionAsText {
    @Locked(key = "order:#id")
    Mono<String> work(long id) {
      return Mono.empty();
    }
  }

  static class TemplateAsText {
    @Locked(key = "order:{id}")
    Mono<String> work(long id) {
      return Mono.empty();
    }
  }

  @Test
  void aTextThatIsNoText() {
    fails(BothKinds.class, "work()", "(SpEL expressions); found both");
    fails(ExpressionAsText.class, "work(long)", "the parameter #id", "Use an expression in keys");
    fails(TemplateAsText.class, "work(long)", "the parameter #id", "Use an expression in keys");
  }

  @Locked(keys = "'account:' + #account")
  @Retention(RetentionPolicy.RUNTIME)
  @interface AccountLocked {}

  @Locked(keys = "'stock:' + #item")
  @Retention(RetentionPolicy.RUNTIME)
  @interface StockLocked {}

  static class TwoAnnotations {
    @AccountLocked
    @StockLocked
    Mono<String> buy(long account, long item) {
      return Mono.empty();
    }
  }

  static class OneAndItself {
    @StockLocked
    @Locked(key = "a")
    Mono<String> count(long item) {
      return Mono.empty();
    }
  }

  @Test
  void severalAnnotationsOfWhichOnlyOneWouldLock() {
    fails(
        TwoAnnotations.class,
        "buy(long, long)",
        "@AccountLocked",
        "@StockLocked",
        "one annotation with all keys");
    fails(OneAndItself.class, "count(long)", "@Locked", "@StockLocked");
  }

  static class BadTime {
    @Locked(keys = "'a'", ttl = "soon")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TimeWithoutUnit {
    @Locked(keys = "'a'", ttl = "30")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TimeOutOfRange {
    @Locked(keys = "'a'", ttl = "1ms")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class BadFlag {
    @Locked(
        keys = "'a'",
        fenced = {true, false})
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class BadPlaceholder {
    @Locked(keys = "'a'", ttl = "${nowhere}")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class FencedPermits {
    @Locked(key = "a", permits = 5, fenced = true)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class TooHeavy {
    @Locked(key = "a", permits = 5, weight = 6)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void weightAboveThePermitsFailsTheStart() {
    fails(TooHeavy.class, "work()", "weight = 6 with permits = 5");
  }

  static class FencedSharing {
    @Locked(
        keys = {"'a'", "'b'"},
        shared = true,
        fenced = true)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void aFencingTokenThatThereCannotBe() {
    fails(FencedPermits.class, "work()", "permits cannot be fenced", "permits = 5");
    fails(FencedSharing.class, "work()", "a shared lock on multiple keys cannot be fenced");
  }

  @Test
  void anOptionThatBreaksARule() {
    fails(BadTime.class, "work()", "ttl must be a duration with a unit, like 10s", "was soon");
    fails(
        TimeWithoutUnit.class, "work()", "ttl must be a duration with a unit, like 10s", "was 30");
    fails(TimeOutOfRange.class, "work()", "ttl must be between 10 ms and 365 days");
    fails(BadFlag.class, "work()", "fenced must be true or false, was 2 values");
  }

  @Test
  void anUnknownPlaceholder() {
    runner
        .withBean(BadPlaceholder.class)
        .run(
            context ->
                assertThat(context).getFailure().rootCause().hasMessageContaining("nowhere"));
  }
}
