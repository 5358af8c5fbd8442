// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import io.monolock.LockActivity;
import io.monolock.ReactiveLocker;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.actuate.endpoint.OperationResponseBody;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;

/** What the lockers of this instance hold, wait for and release. Tokens are not shown. */
@Endpoint(id = "locks")
class LocksEndpoint {

  private final Map<String, ReactiveLocker> lockers;

  LocksEndpoint(Map<String, ReactiveLocker> lockers) {
    this.lockers = lockers;
  }

  /** A lock is shown once, also if one locker wraps another and both tell of it. */
  @ReadOperation
  Locks locks() {
    Map<Long, LockInUse> locks = new LinkedHashMap<>();
    lockers.forEach(
        (name, locker) ->
            locker
                .activity()
                .forEach(lock -> locks.putIfAbsent(lock.id(), LockInUse.of(name, lock))));
    return new Locks(List.copyOf(locks.values()));
  }

  /** Returns the named locker; by default the only one, or else the auto-configured one. */
  ReactiveLocker locker(@Nullable String name) {
    if (name == null && lockers.size() == 1) {
      return lockers.values().iterator().next();
    }
    ReactiveLocker locker = lockers.get(name != null ? name : "monolockLocker");
    if (locker == null) {
      throw new IllegalArgumentException(
          "locker must be one of " + lockers.keySet() + ", was " + name);
    }
    return locker;
  }

  /**
   * The response.
   *
   * @param locks one for each lock, in no order
   */
  record Locks(List<LockInUse> locks) implements OperationResponseBody {}

  /**
   * One lock.
   *
   * @param locker the name of the locker's bean, or of one that wraps it
   * @param id distinguishes acquisitions, the same as observers get
   * @param state waiting, held or releasing
   * @param mode exclusive, shared or permit
   * @param ageMillis since it was asked for, while it is waited for; then since it was granted
   * @param remainingMillis how long it may still be trusted without a refresh
   */
  record LockInUse(
      String locker,
      long id,
      Set<String> keys,
      String state,
      String mode,
      long ageMillis,
      long remainingMillis) {

    static LockInUse of(String locker, LockActivity activity) {
      return new LockInUse(
          locker,
          activity.id(),
          activity.keys(),
          activity.state().name().toLowerCase(Locale.ROOT),
          activity.mode().name().toLowerCase(Locale.ROOT),
          activity.age().toMillis(),
          activity.remaining().toMillis());
    }
  }
}
