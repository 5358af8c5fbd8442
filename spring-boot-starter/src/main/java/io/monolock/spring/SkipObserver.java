// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.lang.reflect.Method;

/**
 * Observes calls skipped by {@link Locked.OnBusy#SKIP}, and skipped triggers of jobs. Every bean of
 * this type is notified; with Micrometer, a built-in one maintains the counter {@code
 * monolock.skipped}.
 */
@FunctionalInterface
public interface SkipObserver {

  /**
   * Called once for each method whose calls may be skipped, when the application starts.
   *
   * @param method the annotated method
   */
  default void maySkip(Method method) {}

  /**
   * Called after a call is skipped and before its result is delivered. Must not block.
   *
   * @param method the annotated method
   */
  void skipped(Method method);

  /**
   * Called instead of {@link #skipped} for the trigger of a paused job. By default it calls that.
   *
   * @param method the annotated method
   */
  default void paused(Method method) {
    skipped(method);
  }
}
