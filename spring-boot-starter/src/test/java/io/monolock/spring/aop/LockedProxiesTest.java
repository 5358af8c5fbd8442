// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.store.LockStore;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.reactive.function.client.ClientResponse;
import org.springframework.web.reactive.function.client.WebClient;
import org.springframework.web.reactive.function.client.support.WebClientAdapter;
import org.springframework.web.service.annotation.PostExchange;
import org.springframework.web.service.invoker.HttpServiceProxyFactory;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;

/** Beans that are JDK proxies or lambdas, and beans that are proxied more than once. */
class LockedProxiesTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport()
          .withPropertyValues("monolock.wait-at-most=0s")
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  private static <T> void assertCallIsLocked(
      ApplicationContextRunner runner, Class<T> type, Function<T, Mono<String>> call) {
    runner.run(
        context -> {
          assertThat(context).hasNotFailed();
          T office = context.getBean(type);
          assertThat(call.apply(office).block(TIMEOUT)).isEqualTo("sold");
          context.getBean(ReactiveLocker.class).acquire("seat:7", TIMEOUT).block(TIMEOUT);
          StepVerifier.create(call.apply(office))
              .expectError(LockNotAcquiredException.class)
              .verify(TIMEOUT);
        });
  }

  interface RemoteOffice {
    @PostExchange("/seats/{seat}")
    @Locked(keys = "'seat:' + #seat")
    Mono<String> sell(@PathVariable int seat);
  }

  /** Returns the same kind of proxy that Spring Data creates for a repository. */
  private static RemoteOffice httpClient() {
    Mono<ClientResponse> sold =
        Mono.just(ClientResponse.create(HttpStatus.OK).body("sold").build());
    WebClient client =
        WebClient.builder().baseUrl("http://office").exchangeFunction(request -> sold).build();
    return HttpServiceProxyFactory.builderFor(WebClientAdapter.create(client))
        .build()
        .createClient(RemoteOffice.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void httpInterfaceClientIsLocked(boolean proxyTargetClass) {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=" + proxyTargetClass)
            .withBean(RemoteOffice.class, LockedProxiesTest::httpClient),
        RemoteOffice.class,
        office -> office.sell(7));
  }

  interface Store<T> {
    Mono<String> save(T entity);
  }

  interface Seats extends Store<Integer> {
    @Override
    @Locked(keys = "'seat:' + #seat")
    Mono<String> save(Integer seat);
  }

  private static Seats repository() {
    return (Seats)
        Proxy.newProxyInstance(
            Seats.class.getClassLoader(),
            new Class<?>[] {Seats.class},
            (proxy, method, arguments) ->
                method.getName().equals("hashCode") ? 0 : Mono.just("sold"));
  }

  @Test
  void callThroughGenericSuperinterfaceIsLocked() {
    assertCallIsLocked(
        runner.withBean(Seats.class, LockedProxiesTest::repository),
        Store.class,
        store -> save(store, 7));
  }

  @SuppressWarnings("unchecked")
  private static Mono<String> save(Store<?> store, Integer seat) {
    return ((Store<Integer>) store).save(seat);
  }

  interface Office {
    @Locked(keys = "'seat:' + #seat")
    Mono<String> sell(int seat);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lambdaBeanIsLocked(boolean proxyTargetClass) {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=" + proxyTargetClass)
            .withBean(Office.class, () -> seat -> Mono.just("sold")),
        Office.class,
        office -> office.sell(7));
  }

  interface UnknownVariable {
    @Locked(keys = "'seat:' + #place")
    Mono<String> sell(int seat);
  }

  @Test
  void errorInInterfaceAnnotationNamesInterface() {
    runner
        .withBean(UnknownVariable.class, () -> seat -> Mono.just("sold"))
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasStackTraceContaining(
                        "@Locked on "
                            + UnknownVariable.class.getName()
                            + ".sell(int): the expression")
                    .hasStackTraceContaining("#place; available variables are [seat, "));
  }

  static class RenamingOffice implements Office {
    @Override
    public Mono<String> sell(int place) {
      return Mono.just("sold");
    }
  }

  @Test
  void expressionUsesParameterNamesOfAnnotatedMethod() {
    assertCallIsLocked(
        runner.withBean(RenamingOffice.class), RenamingOffice.class, office -> office.sell(7));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void beanProxiedTwiceIsLockedOnce(boolean proxyTargetClass) {
    assertCallIsLocked(
        runner
            .withPropertyValues("spring.aop.proxy-target-class=" + proxyTargetClass)
            .withBean(DefaultAdvisorAutoProxyCreator.class)
            .withBean(Office.class, RenamingOffice::new),
        Office.class,
        office -> office.sell(7));
  }
}
