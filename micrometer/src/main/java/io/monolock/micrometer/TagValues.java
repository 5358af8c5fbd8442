// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import java.util.Locale;

/** Formats enum constants as tag values, such as {@code timed_out}. */
final class TagValues {

  private TagValues() {}

  static String of(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }
}
