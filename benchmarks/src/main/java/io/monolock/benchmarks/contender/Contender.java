// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

import java.util.List;
import reactor.core.publisher.Mono;

/** A way to lock, with the connections that it needs, as a program would use it. */
public interface Contender extends AutoCloseable {

  /**
   * Creates a caller of the lock on some keys.
   *
   * @param keys the keys; one only, if the contender does not support more
   * @param owner a number that no other caller of this process has
   * @return the caller
   */
  Caller caller(List<String> keys, long owner);

  /**
   * Runs a body under a lock of the given type. Only lock libraries support this, not baselines.
   *
   * @param type the lock type
   * @param keys the keys, in the same order for all callers
   * @param owner a number that no other caller of this client has
   * @param body the work to do while the lock is held
   * @return completes when the lock has been released
   */
  default Mono<?> withLock(LockType type, List<String> keys, long owner, Mono<?> body) {
    throw new UnsupportedOperationException(getClass().getSimpleName() + " has no lock types");
  }

  /** Closes the connections. */
  @Override
  void close();
}
