// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import java.util.List;
import reactor.core.publisher.Mono;

/** A caller whose lock lasts for one method call. */
@FunctionalInterface
interface MethodCaller extends Caller {

  static String onlyKey(List<String> keys) {
    if (keys.size() != 1) {
      throw new IllegalArgumentException("This contender locks one key, not " + keys.size());
    }
    return keys.get(0);
  }

  @Override
  default Mono<Mono<?>> acquire() {
    throw new UnsupportedOperationException("A locked method has no handle");
  }

  @Override
  default Mono<?> hold(Runnable whenHeld) {
    throw new UnsupportedOperationException("A locked method's lock ends when it returns");
  }
}
