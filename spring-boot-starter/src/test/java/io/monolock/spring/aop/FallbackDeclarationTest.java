// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import reactor.core.publisher.Mono;

/** Which method is the fallback, and which declarations fail at startup. */
@SuppressWarnings("unused") // Fallbacks are called by reflection.
class FallbackDeclarationTest {

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport()
          .withPropertyValues("monolock.store=memory", "monolock.wait-at-most=0s");

  private <T> void whileBusy(Class<T> type, T bean, Consumer<T> test) {
    runner
        .withBean(type, () -> bean)
        .run(
            context -> {
              context.getBean(ReactiveLocker.class).acquire("k", Duration.ofHours(1)).block();
              test.accept(context.getBean(type));
            });
  }

  static class Overloads {
    String prefix = "busy";

    @Locked(key = "k", fallback = "refuse")
    void send() {}

    @SuppressWarnings("TypeParameterUnusedInFormals")
    private <T> T refuse(LockNotAcquiredException e) {
      throw new IllegalStateException("own");
    }

    @Locked(key = "k", fallback = "instead")
    String pay(long id) {
      return "paid";
    }

    @Locked(key = "k", fallback = "instead")
    String pay(String name) {
      return "paid";
    }

    @Locked(key = "k", fallback = "down", onBusy = OnBusy.SKIP)
    String report() {
      return "written";
    }

    private String instead(long id, LockNotAcquiredException e) {
      return prefix + id;
    }

    static String instead(LockNotAcquiredException e) {
      return "any " + e.keys();
    }

    String instead(String name, LockStoreException e) {
      return "down";
    }

    String down(LockStoreException e) {
      return "down";
    }
  }

  @Test
  void overloadWithParametersIsPreferred() {
    whileBusy(
        Overloads.class,
        new Overloads(),
        bean -> {
          assertThat(bean.pay(7)).isEqualTo("busy7");
          assertThat(bean.pay("seven")).isEqualTo("any [k]");
        });
  }

  static class Payments {
    @Locked(key = "k", fallback = "later")
    String pay(long id) {
      return "paid";
    }

    @Locked(key = "k", fallback = "later")
    String pay(int id) {
      return "paid";
    }

    private String later(long id, LockNotAcquiredException e) {
      return "payment queued";
    }

    private String later(LockNotAcquiredException e) {
      return "queued";
    }
  }

  static class Cards extends Payments {
    @Locked(key = "k", fallback = "later")
    String refund(long id) {
      return "refunded";
    }

    private String later(long id, LockNotAcquiredException e) {
      return "refund queued";
    }

    String later(int id, LockNotAcquiredException e) {
      return "unrelated";
    }
  }

  @Test
  void privateFallbackOfDeclaringClassPrecedesThoseOfSubclass() {
    whileBusy(
        Cards.class,
        new Cards(),
        bean -> {
          assertThat(bean.pay(7L)).isEqualTo("payment queued");
          assertThat(bean.pay(7)).isEqualTo("queued");
          assertThat(bean.refund(7)).isEqualTo("refund queued");
        });
  }

  static class Repository<T> {
    @Locked(key = "k", fallback = "later")
    String save(T item) {
      return "saved";
    }

    protected String later(T item, LockNotAcquiredException e) {
      return "item queued";
    }

    private String later(LockNotAcquiredException e) {
      return "queued";
    }
  }

  static class NameRepository extends Repository<String> {
    @Override
    protected String later(String name, LockNotAcquiredException e) {
      return "name queued";
    }
  }

  @Test
  void overriddenFallbackPrecedesShorterPrivateOne() {
    whileBusy(
        NameRepository.class,
        new NameRepository(),
        bean -> assertThat(bean.save("a")).isEqualTo("name queued"));
  }

  static class Hidden {
    @Locked(key = "k", fallback = "later")
    public String pay(long id) {
      return "paid";
    }

    @Locked(key = "k", fallback = "later")
    public String pay(String name) {
      return "paid";
    }

    public String later(String name, LockNotAcquiredException e) {
      return "name queued";
    }

    private String later(LockNotAcquiredException e) {
      return "queued";
    }
  }

  /** Gets a bridge for each public method of its superclass. */
  public static class Visible extends Hidden {
    private String later(long id, LockNotAcquiredException e) {
      return "unrelated";
    }
  }

  @Test
  void visibilityBridgesDoNotChangeTheChoice() {
    whileBusy(
        Visible.class,
        new Visible(),
        bean -> {
          assertThat(bean.pay(7L)).isEqualTo("queued");
          assertThat(bean.pay("a")).isEqualTo("name queued");
        });
  }

  @Test
  void genericFallbackFitsMethodWithoutResult() {
    whileBusy(
        Overloads.class, new Overloads(), bean -> assertThatThrownBy(bean::send).hasMessage("own"));
  }

  @Test
  void busyLockIsSkippedBesideFallbackForTheStore() {
    whileBusy(Overloads.class, new Overloads(), bean -> assertThat(bean.report()).isNull());
  }

  @Test
  void privateFallbackSeesFieldsBehindAnotherProxy() {
    whileBusy(
        Overloads.class,
        (Overloads) new ProxyFactory(new Overloads()).getProxy(),
        bean -> assertThat(bean.pay(7)).isEqualTo("busy7"));
  }

  interface Handler<T> {
    @Locked(key = "k", fallback = "instead")
    Mono<T> handle(T input);

    default Mono<T> instead(T input, LockNotAcquiredException e) {
      return Mono.just(input);
    }
  }

  interface Names extends Handler<String> {}

  static class Inheriting implements Names {
    @Override
    public Mono<String> handle(String input) {
      return Mono.empty();
    }
  }

  static class Overriding extends Inheriting {
    @Override
    public Mono<String> instead(String input, LockNotAcquiredException e) {
      return Mono.just("own");
    }
  }

  static Stream<Arguments> implementations() {
    Names lambda = input -> Mono.empty();
    return Stream.of(
        arguments(lambda, "a"), arguments(new ProxyFactory(lambda).getProxy(), "a"),
        arguments(new Inheriting(), "a"), arguments(new Overriding(), "own"));
  }

  @ParameterizedTest
  @MethodSource("implementations")
  void genericInterfaceMayDeclareTheFallback(Names names, String result) {
    whileBusy(Names.class, names, bean -> assertThat(bean.handle("a").block()).isEqualTo(result));
  }

  static class Missing {
    @Locked(key = "k", fallback = "instead")
    Mono<String> pay(long id) {
      return Mono.empty();
    }
  }

  static class WithoutException extends Missing {
    Mono<String> instead(long id) {
      return Mono.empty();
    }
  }

  static class OtherElement extends Missing {
    Mono<Long> instead(LockStoreException e) {
      return Mono.empty();
    }
  }

  static class Valid extends Missing {
    Mono<String> instead(LockNotAcquiredException e) {
      return Mono.empty();
    }
  }

  static class Wider extends Valid {
    Mono<String> instead(long id, LockException e) {
      return Mono.empty();
    }
  }

  static class MistypedOverload extends Valid {
    @Locked(key = "k")
    void unrelated(int id) {}

    Mono<String> instead(int id, LockStoreException e) {
      return Mono.empty();
    }
  }

  static class ShadowedMistake extends Valid {
    Mono<String> instead(int id, LockNotAcquiredException e) {
      return Mono.empty();
    }
  }

  static class WithoutResult {
    @Locked(key = "k", fallback = "instead")
    Object pay(long id) {
      return id;
    }

    void instead(LockStoreException e) {}
  }

  static class Skipping extends Valid {
    @Override
    @Locked(key = "k", fallback = "instead", onBusy = OnBusy.SKIP)
    Mono<String> pay(long id) {
      return Mono.empty();
    }
  }

  static class Checked {
    @Locked(key = "k", fallback = "instead")
    void pay(long id) {}

    void instead(LockStoreException e) throws IOException {}
  }

  static Stream<Arguments> mistakes() {
    return Stream.of(
        arguments(Missing.class, "does not exist. Declare Mono<String> instead(long, LockNotAcq"),
        arguments(WithoutException.class, "instead(long) has the wrong parameters"),
        arguments(OtherElement.class, "Mono<Long> instead(LockStoreException) has a result"),
        arguments(Wider.class, "unsupported exception type"),
        arguments(MistypedOverload.class, "(int, LockStoreException) has the wrong parameters"),
        arguments(ShadowedMistake.class, "has the wrong parameters"),
        arguments(WithoutResult.class, "incompatible type"),
        arguments(Skipping.class, "both handle a busy lock"),
        arguments(Checked.class, "throws [IOException]"));
  }

  @ParameterizedTest
  @MethodSource("mistakes")
  void mistakeFailsAtStartupWithExpectedSignature(Class<?> type, String problem) {
    runner
        .withBean(type)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll(
                        "pay(long)", problem, "instead(long, LockStoreException)"));
  }
}
