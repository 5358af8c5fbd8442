// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import java.util.LinkedHashSet;
import java.util.Set;

/** Defects that are known and not mended yet: their signatures, one in a line of a file. */
final class KnownFailures {

  private KnownFailures() {}

  static Set<String> load() {
    return new LinkedHashSet<>(Resources.lines("known-failures.txt"));
  }
}
