// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.ReactiveLocker;

/**
 * Customizes the auto-configured {@link ReactiveLocker.Builder}, for example to set a scheduler.
 *
 * <p>Customizer beans run in order after the properties and {@link io.monolock.LockObserver} beans
 * have been applied, and can override both.
 */
@FunctionalInterface
public interface LockerBuilderCustomizer {

  /**
   * Customizes a builder. Called once for each locker.
   *
   * @param builder the builder, with the properties applied
   */
  void customize(ReactiveLocker.Builder builder);
}
