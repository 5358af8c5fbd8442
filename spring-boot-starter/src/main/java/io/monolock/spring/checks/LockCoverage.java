// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.env.PropertyResolver;

/** Decides whether the lock of one method can stand in for the lock of a method that it calls. */
final class LockCoverage {

  private LockCoverage() {}

  /** Returns how the held lock certainly falls short, or nothing if it may be enough. */
  static Optional<String> gap(
      MergedAnnotation<Locked> held, MergedAnnotation<Locked> needed, PropertyResolver properties) {
    List<KeyPattern> heldKeys = KeyPattern.of(held, properties);
    if (KeyPattern.of(needed, properties).stream()
        .anyMatch(key -> heldKeys.stream().noneMatch(key::mayEqual))) {
      return Optional.of("locks another key");
    }
    boolean needsExclusive =
        !isShared(needed) && !hasPermits(needed) && needed.getString("permitsString").isEmpty();
    if (needsExclusive && isShared(held)) {
      return Optional.of("takes only a shared lock");
    }
    boolean mayTakeAll =
        held.getIntArray("weight").length > 0 || !held.getString("weightString").isEmpty();
    return needsExclusive && hasPermits(held) && !mayTakeAll
        ? Optional.of("takes only a permit")
        : Optional.empty();
  }

  private static boolean isShared(MergedAnnotation<Locked> locked) {
    boolean[] shared = locked.getBooleanArray("shared");
    return shared.length == 1 && shared[0];
  }

  private static boolean hasPermits(MergedAnnotation<Locked> locked) {
    return IntStream.of(locked.getIntArray("permits")).anyMatch(permits -> permits > 1);
  }
}
