// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ReleaseAndKeepTest {

  private static final Duration HOUR = Duration.ofHours(1);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualLocker v = new VirtualLocker();

  private Duration ttl() {
    return v.get(v.memory.inspect("a")).remaining().orElseThrow();
  }

  @Test
  void keyStaysLockedEvenForALocalWaiter() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    var waiter = v.run(v.locker.acquire("a", OPTIONS));

    assertThat(v.get(lock.releaseAndKeepFor(HOUR))).isTrue();

    assertThat(lock.isValid()).isFalse();
    assertThat(waiter.isPending()).isTrue();
    assertThat(ttl()).isEqualTo(HOUR);
  }

  @Test
  void longerMinimumOfTheOptionsStillApplies() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS.holdAtLeast(HOUR)));
    v.get(lock.releaseAndKeepFor(Duration.ofSeconds(1)));
    assertThat(ttl()).isEqualTo(HOUR);
  }

  @Test
  void releasedHandleDoesNotKeepTheKeyOfItsSuccessor() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    var successor = v.run(v.locker.acquire("a", OPTIONS));
    v.get(lock.release());

    v.get(lock.releaseAndKeepFor(HOUR));
    v.get(successor.value().release());

    assertThat(v.isFree("a")).isTrue();
  }

  @Test
  void negativeTimeIsRejectedAtTheCall() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    assertThatThrownBy(() -> v.run(lock.releaseAndKeepFor(HOUR.negated())))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("PT-1H");
    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void handleWithoutAnImplementationDoesNotReleaseEarly() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    InvocationHandler handler =
        (proxy, method, args) ->
            method.isDefault()
                ? InvocationHandler.invokeDefault(proxy, method, args)
                : method.invoke(lock, args);
    Lock wrapper =
        (Lock)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Lock.class}, handler);

    assertThat(v.run(wrapper.releaseAndKeepFor(HOUR)).error)
        .isInstanceOf(UnsupportedOperationException.class);
    assertThat(v.get(wrapper.releaseAndKeepFor(Duration.ZERO))).isTrue();
    assertThat(v.isFree("a")).isTrue();
  }
}
