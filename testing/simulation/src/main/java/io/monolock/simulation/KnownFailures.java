// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * Defects that are not fixed yet. Each line of their file has a seed and its violation signature.
 */
final class KnownFailures {

  private KnownFailures() {}

  static Set<String> load() {
    return seedsBySignature().keySet();
  }

  static Map<String, Long> seedsBySignature() {
    Map<String, Long> seeds = new LinkedHashMap<>();
    for (String line : Resources.lines("known-failures.txt")) {
      String[] parts = line.split(" ", 2);
      seeds.put(parts[1], Long.parseLong(parts[0]));
    }
    return seeds;
  }
}
