// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Validation and warnings for the deprecated methods of {@link ReactiveLocker.Builder}. */
final class DeprecatedSettings {

  private DeprecatedSettings() {}

  /** Checks that the value is in range, then logs the effect that the setting has. */
  static <T extends Comparable<T>> void checkAndWarn(
      String name, @Nullable T value, T min, T max, String effect) {
    if (value == null || value.compareTo(min) < 0 || value.compareTo(max) > 0) {
      throw new IllegalArgumentException(
          "%s must be between %s and %s, was %s".formatted(name, min, max, value));
    }
    LoggerFactory.getLogger(ReactiveLocker.class)
        .warn(
            "The locker setting {}({}) is deprecated and {}. Use turn instead.",
            name,
            value,
            effect);
  }
}
