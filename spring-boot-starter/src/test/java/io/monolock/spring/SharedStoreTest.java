// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Extension;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.mockito.Mockito;
import org.mockito.invocation.Invocation;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

class SharedStoreTest {

  static List<Method> calls() {
    return Arrays.stream(LockStore.class.getDeclaredMethods())
        .filter(method -> !method.isSynthetic() && !method.getName().equals("close"))
        .filter(method -> !method.getName().equals("extendAll"))
        .toList();
  }

  /** Also those that have a default, which would be another answer than that of the store. */
  @ParameterizedTest
  @MethodSource("calls")
  void eachCallIsPassedOn(Method call) throws Exception {
    LockStore store = mock(LockStore.class);
    Object[] arguments =
        Arrays.stream(call.getParameterTypes()).map(SharedStoreTest::any).toArray();

    Object unused = call.invoke(new SharedStore(store), arguments);

    assertThat(Mockito.mockingDetails(store).getInvocations())
        .extracting(Invocation::getMethod)
        .containsExactly(call);
  }

  @Test
  void extendAllIsPassedOnToAnOrdinaryStore() {
    Flux<Extension.Result> results = Flux.never();
    LockStore store =
        new DelegatingLockStore(mock(LockStore.class)) {
          @Override
          public Flux<Extension.Result> extendAll(List<Extension> extensions) {
            return results;
          }
        };

    assertThat(new SharedStore(store).extendAll(List.of())).isSameAs(results);
  }

  @Test
  void extendAllReachesAMockThroughExtend() {
    LockStore store = mock(LockStore.class);
    Extension one =
        new Extension(LockKeys.of("a"), "token", Duration.ofSeconds(1), Context.empty());
    Mockito.when(store.extend(one.keys(), one.token(), one.ttl())).thenReturn(Mono.just(true));

    assertThat(new SharedStore(store).extendAll(List.of(one)).blockLast().extended()).isTrue();
  }

  @Test
  void itIsNotClosedByOneOfItsLockers() {
    LockStore store = mock(LockStore.class);
    Mono<Void> closed = new SharedStore(store).close();
    assertThat(closed.hasElement().block()).isFalse();
    Mockito.verifyNoInteractions(store);
  }

  private static Object any(Class<?> type) {
    if (type == int.class) {
      return 3;
    }
    return type == boolean.class ? (Object) true : type == long.class ? (Object) 7L : null;
  }
}
