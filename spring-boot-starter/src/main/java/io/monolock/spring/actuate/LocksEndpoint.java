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

/**
 * Shows the locks that this instance's lockers hold, wait for or are releasing. Tokens are not
 * shown.
 */
@Endpoint(id = "locks")
class LocksEndpoint {

  private final Map<String, ReactiveLocker> lockers;

  LocksEndpoint(Map<String, ReactiveLocker> lockers) {
    this.lockers = lockers;
  }

  /** Shows each lock once, even if one locker wraps another and both report it. */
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
   * @param locks one entry for each lock, in no particular order
   */
  record Locks(List<LockInUse> locks) implements OperationResponseBody {}

  /**
   * One lock.
   *
   * @param locker the name of the locker's bean, or of one that wraps it
   * @param id the acquisition ID, as observers receive it
   * @param state waiting, held or releasing
   * @param mode exclusive, shared or permit
   * @param ageMillis the time spent waiting so far or, once acquired, the time since the grant
   * @param remainingMillis how long the lock remains valid without a refresh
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
