// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.Lock;
import java.util.function.UnaryOperator;
import reactor.core.publisher.Mono;

/** A locker that accepts an operator for its acquisitions after it has been built. */
public interface AcquisitionHook {

  /** Adds an operator like the builder's method of this name, unless the locker already has it. */
  void onEachAcquisition(UnaryOperator<Mono<Lock>> operator);
}
