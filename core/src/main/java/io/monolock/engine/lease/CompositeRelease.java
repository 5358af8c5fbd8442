// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Starts one release for each part of a lock and combines their results, so that a failing part
 * neither delays nor repeats the others. The keys that another hold keeps because of a {@link Loan}
 * form parts of their own, as do keys with different minimum hold times.
 */
final class CompositeRelease extends Release {

  private final List<Release> parts = new ArrayList<>();
  private int finishedParts;

  private CompositeRelease(Lease lease, Hold hold, boolean holdWasValid) {
    super(lease, hold.keys(), hold, holdWasValid, null);
  }

  /** Releases the keys that no heir holds, and only checks the others. */
  static CompositeRelease open(Lease lease, Hold hold, boolean holdWasValid, List<Hold> heirs) {
    CompositeRelease whole = new CompositeRelease(lease, hold, holdWasValid);
    Set<String> keysOfHeirs = new HashSet<>();
    for (Hold heir : heirs) {
      heir.onKeysInherited();
      keysOfHeirs.addAll(heir.keys().asSet());
    }
    for (LockKeys part : hold.parts()) {
      List<String> freed = new ArrayList<>();
      List<String> inherited = new ArrayList<>();
      part.asList().forEach(key -> (keysOfHeirs.contains(key) ? inherited : freed).add(key));
      if (!freed.isEmpty()) {
        for (LockKeys keys :
            lease.groupByMinimumHold(inherited.isEmpty() ? part : LockKeys.of(freed))) {
          KeyRelease release = whole.add(new KeyRelease(lease, keys, hold, holdWasValid, whole));
          if (inherited.isEmpty()) {
            release.addEndedLock(part);
          }
          lease.addRelease(release);
        }
      }
      if (!inherited.isEmpty()) {
        LockKeys keys = LockKeys.of(inherited);
        // Starts at once, so that an heir's release cannot overtake the check.
        whole.add(new InheritedKeysCheck(lease, keys, part, hold, holdWasValid, whole)).start();
      }
    }
    return whole;
  }

  private <R extends Release> R add(R part) {
    parts.add(part);
    return part;
  }

  @Override
  void onStart() {
    parts.forEach(Release::start);
  }

  @Override
  @Nullable StoreFailure lastFailure() {
    for (Release part : parts) {
      if (part.lastFailure() != null && (!part.isFinished() || hasFailed(part))) {
        return part.lastFailure();
      }
    }
    return null;
  }

  void onPartFinished() {
    if (++finishedParts == parts.size()) {
      finish(
          new Result(
              parts.stream().allMatch(part -> part.hasResult(Result::wasOwned)),
              parts.stream().allMatch(part -> part.hasResult(Result::wasKept)),
              parts.stream().anyMatch(part -> part.hasResult(Result::foundLoss)),
              parts.stream().anyMatch(CompositeRelease::hasFailed) ? currentError() : null));
    }
  }

  private static boolean hasFailed(Release part) {
    return part.hasResult(result -> result.error() != null);
  }
}
