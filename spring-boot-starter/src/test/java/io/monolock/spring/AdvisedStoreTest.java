// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.DelegatingLockStore;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.aop.framework.ProxyFactory;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

class AdvisedStoreTest {

  static class ApplicationStore extends DelegatingLockStore {
    ApplicationStore(LockStore store) {
      super(store);
    }
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void adviceForExtendSeesEveryRefresh(boolean proxyTargetClass, boolean shared) {
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    List<String> calls = new ArrayList<>();
    ProxyFactory factory = new ProxyFactory(new ApplicationStore(InMemoryLockStore.create(time)));
    factory.setProxyTargetClass(proxyTargetClass);
    factory.addAdvice(
        (MethodInterceptor)
            call -> {
              calls.add(call.getMethod().getName());
              return call.proceed();
            });
    LockStore advised = (LockStore) factory.getProxy();
    ReactiveLocker locker =
        ReactiveLocker.builder(shared ? new SharedStore(advised) : advised)
            .timer(time)
            .publishOn(time)
            .build();

    Disposable work =
        locker.withLock("a", LockOptions.of(Duration.ofSeconds(9)), Mono.never()).subscribe();
    time.advanceTimeBy(Duration.ofSeconds(6));
    work.dispose();

    assertThat(calls).filteredOn("extend"::equals).hasSize(2);
  }
}
