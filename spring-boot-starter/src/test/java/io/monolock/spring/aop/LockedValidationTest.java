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

/** An invalid {@code @Locked} method fails at startup, with its location and the reason. */
class LockedValidationTest {

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  private void assertRejected(Class<?> type, String method, String... messageParts) {
    assertRejected(runner.withBean(type), type, method, messageParts);
  }

  private static void assertRejected(
      ApplicationContextRunner withType, Class<?> type, String method, String... messageParts) {
    withType.run(
        context ->
            assertThat(causesOf(context.getStartupFailure()))
                .filteredOn(e -> String.valueOf(e.getMessage()).startsWith("@Locked on "))
                .first()
                .satisfies(
                    e ->
                        assertThat(e)
                            .hasMessageStartingWith("@Locked on " + type.getName() + "." + method)
                            .hasMessageContainingAll(messageParts)));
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

  @Test
  void attributeIncompatibleWithReturnTypeIsRejected() {
    assertRejected(SkipsPrimitive.class, "count()", "int is never null");
  }

  static class ReturnsFuture {
    @Locked(keys = "'a'")
    Future<String> future() {
      return CompletableFuture.completedFuture("");
    }
  }

  @Test
  void unsupportedReturnTypeIsRejected() {
    assertRejected(
        ReturnsDeferredBody.class,
        "text(int, String)",
        "returns org.springframework.http.ResponseEntity",
        "return a Mono, a Flux or a CompletableFuture",
        "after the lock is released");
    assertRejected(ReturnsStream.class, "rows()", "returns java.util.stream.Stream");
    assertRejected(ReturnsFuture.class, "future()", "returns java.util.concurrent.Future");
  }

  static class AsyncMethod {
    @Async
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Async
  static class AsyncClass {
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void asyncMethodWithReactiveResultIsRejected() {
    for (Class<?> type : List.of(AsyncMethod.class, AsyncClass.class)) {
      assertRejected(type, "work()", "@Async does not support reactive results", "toFuture()");
    }
  }

  static class PermitHeldUntilCommit {
    @Locked(key = "a", permits = 3, holdUntilCommit = true)
    void work() {}
  }

  @Test
  void holdUntilCommitWithPermitsIsRejected() {
    assertRejected(PermitHeldUntilCommit.class, "work()", "holdUntilCommit", "permits = 3");
  }

  static class PrivateMethod {
    @Locked(keys = "'a'")
    private Mono<String> work() {
      return Mono.empty();
    }
  }

  static class FinalMethod {
    @Locked(keys = "'a'")
    final Mono<String> work() {
      return Mono.empty();
    }
  }

  static class StaticMethod {
    @Locked(keys = "'a'")
    static Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void privateFinalOrStaticMethodIsRejected() {
    for (Class<?> type : List.of(PrivateMethod.class, FinalMethod.class, StaticMethod.class)) {
      assertRejected(type, "work()", "private, final or static", "open", "another bean");
    }
  }

  static class SubclassInOtherPackage extends PackagePrivatelyLocked {}

  @Test
  void packagePrivateMethodFromOtherPackageIsRejected() {
    assertRejected(
        SubclassInOtherPackage.class,
        "work()",
        "package of " + PackagePrivatelyLocked.class.getName());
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

  static sealed class SealedClass permits SealedSubclass {
    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static final class SealedSubclass extends SealedClass {}

  static class Singleton {
    static final Singleton INSTANCE = new Singleton();

    private Singleton() {}

    @Locked(keys = "'a'")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void nonExtensibleClassIsRejected() {
    for (Class<?> type : List.of(FinalClass.class, FinalRecord.class, SealedClass.class)) {
      assertRejected(type, "work()", "its class is final or sealed", "Make the class extensible");
    }
    assertRejected(
        runner.withBean(Singleton.class, () -> Singleton.INSTANCE),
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
  void invalidKeyExpressionIsRejected() {
    assertRejected(
        UnknownVariable.class,
        "work(long)",
        "\"'order:' + #order.id\"",
        "unknown variable #order",
        "[id, p0, a0, root, this]",
        "-parameters");
    assertRejected(BadExpression.class, "work()", "cannot be parsed");
    assertRejected(NoExpression.class, "work()", "(SpEL expressions); found neither");
    assertRejected(EmptyExpression.class, "work()", "cannot be parsed");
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

  static class ParameterWithoutHash {
    @Locked(keys = "'order:' + id")
    Mono<String> work(long id) {
      return Mono.empty();
    }
  }

  @Test
  void unquotedLiteralInKeyExpressionIsRejected() {
    assertRejected(
        TextAsExpression.class,
        "work()",
        "refers to nightly,",
        "key = \"nightly\"",
        "keys = \"'nightly'\"");
    assertRejected(
        TextAsSubtraction.class, "work()", "refers to nightly,", "key = \"nightly-job\"");
    assertRejected(TextAsPath.class, "work()", "refers to reports,");
    assertRejected(TextAsCall.class, "work(String)", "refers to nightly,");
    assertRejected(TextWithColon.class, "work()", "cannot be parsed", "key = \"nightly:job\"");
    assertRejected(
        ParameterWithoutHash.class, "work(long)", "refers to id,", "the parameter is #id");
  }

  static class KeyAndKeys {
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
  void literalKeyContainingOrCombinedWithExpressionIsRejected() {
    assertRejected(KeyAndKeys.class, "work()", "(SpEL expressions); found both", "'order:' + #id");
    assertRejected(
        ExpressionAsText.class, "work(long)", "the parameter #id", "Use an expression in keys");
    assertRejected(
        TemplateAsText.class, "work(long)", "the parameter #id", "Use an expression in keys");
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

  static class ComposedAndDirectAnnotation {
    @StockLocked
    @Locked(key = "a")
    Mono<String> count(long item) {
      return Mono.empty();
    }
  }

  @Test
  void multipleLockAnnotationsOnOneMethodAreRejected() {
    assertRejected(
        TwoAnnotations.class,
        "buy(long, long)",
        "@AccountLocked",
        "@StockLocked",
        "one annotation with all keys");
    assertRejected(ComposedAndDirectAnnotation.class, "count(long)", "@Locked", "@StockLocked");
  }

  static class InvalidDuration {
    @Locked(keys = "'a'", ttl = "soon")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class DurationWithoutUnit {
    @Locked(keys = "'a'", ttl = "30")
    Mono<String> work() {
      return Mono.empty();
    }
  }

  static class DurationOutOfRange {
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

  static class WeightAbovePermits {
    @Locked(key = "a", permits = 5, weight = 6)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void weightAbovePermitsIsRejected() {
    assertRejected(WeightAbovePermits.class, "work()", "weight = 6 with permits = 5");
  }

  static class FencedSharedKeys {
    @Locked(
        keys = {"'a'", "'b'"},
        shared = true,
        fenced = true)
    Mono<String> work() {
      return Mono.empty();
    }
  }

  @Test
  void fencingWithPermitsOrMultipleSharedKeysIsRejected() {
    assertRejected(FencedPermits.class, "work()", "permits cannot be fenced", "permits = 5");
    assertRejected(
        FencedSharedKeys.class, "work()", "a shared lock on multiple keys cannot be fenced");
  }

  @Test
  void invalidOptionValueIsRejected() {
    assertRejected(
        InvalidDuration.class, "work()", "ttl must be a time with a unit, like 30s", "was soon");
    assertRejected(
        DurationWithoutUnit.class, "work()", "ttl must be a time with a unit, like 30s", "was 30");
    assertRejected(DurationOutOfRange.class, "work()", "ttl must be between 10 ms and 365 days");
    assertRejected(BadFlag.class, "work()", "fenced must be true or false, was 2 values");
  }

  @Test
  void unresolvablePlaceholderIsRejected() {
    runner
        .withBean(BadPlaceholder.class)
        .run(
            context ->
                assertThat(context).getFailure().rootCause().hasMessageContaining("nowhere"));
  }
}
