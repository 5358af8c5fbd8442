// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import reactor.core.publisher.Mono;

/** A caller whose lock lasts for one method call. */
@FunctionalInterface
interface MethodCaller extends Caller {

  @Override
  default Mono<Mono<?>> acquire() {
    throw new UnsupportedOperationException("A locked method has no handle");
  }

  @Override
  default Mono<?> hold(Runnable whenHeld) {
    throw new UnsupportedOperationException("A locked method's lock ends when it returns");
  }
}
