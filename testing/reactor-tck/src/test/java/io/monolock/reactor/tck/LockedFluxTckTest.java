// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.tck;

import static io.monolock.reactor.LockOperators.locked;

import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;

/** Verifies {@code LockOperators.locked} on a {@code Flux}. */
public final class LockedFluxTckTest extends LockVerification {

  @Override
  Publisher<Long> applyOperator(Flux<Long> source) {
    return source.transformDeferred(locked(locker, newKey(), OPTIONS));
  }
}
