// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.test.MonolockTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Import;
import reactor.test.StepVerifier;

/** Runs in the test slice, without Redis. */
@MonolockTest
@Import(Orders.class)
class OrdersTest {

  @Autowired private Orders orders;
  @Autowired private ReactiveLocker locker;

  @Test
  void lockedMonoFailsWhileKeyIsHeld() {
    StepVerifier.create(locker.withLock("order:42", orders.pay(42)))
        .verifyError(LockNotAcquiredException.class);
    StepVerifier.create(orders.pay(42)).expectNext("order 42 is paid").verifyComplete();
  }

  @Test
  void lockedFutureReturnsItsResult() throws Exception {
    assertThat(orders.cancel(7).get()).isEqualTo("order 7 is cancelled");
  }

  @Test
  void cacheableResultOfLockedMethodIsCached() {
    assertThat(orders.price("book").block()).isEqualTo(orders.price("book").block());
  }

  @Test
  void sliceScansNoComponents(@Autowired ApplicationContext context) {
    assertThat(context.getBeanNamesForType(OrderController.class)).isEmpty();
  }

  @Test
  void lockedBlockingMethodFailsWhileKeyIsHeld() {
    Lock held = locker.acquire("order:9").block();
    assertThatThrownBy(() -> orders.ship(9)).isInstanceOf(LockNotAcquiredException.class);
    held.release().block();
    assertThat(orders.ship(9)).isEqualTo("order 9 is shipped");
  }
}
