// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.tck;

import static io.monolock.reactor.LockOperators.locked;

import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;

/** Verifies {@code LockOperators.locked} on a {@code Mono}. */
public final class LockedMonoTckTest extends LockVerification {

  @Override
  Publisher<Long> applyOperator(Flux<Long> source) {
    return source.next().transformDeferred(locked(locker, newKey(), OPTIONS));
  }

  @Override
  public long maxElementsFromPublisher() {
    return 1;
  }
}
