// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import io.monolock.LockMode;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the meters for a lock by its mode and its key group, which a user-supplied function
 * chooses. Whatever that function does, every lock has meters, and the number of groups is bounded.
 */
final class KeyGroups {

  static final String ALL = "all";
  static final String UNKNOWN = "unknown";
  static final String OTHER = "other";

  private static final Logger LOG = LoggerFactory.getLogger(MicrometerLockObserver.class);

  private final Function<? super Set<String>, ? extends @Nullable String> keyGroup;
  private final BiFunction<String, LockMode, GroupMeters> make;
  private final int most;
  private final Map<String, Map<LockMode, GroupMeters>> groups = new ConcurrentHashMap<>();
  private final AtomicBoolean warnedOfFailure = new AtomicBoolean();
  private final AtomicBoolean warnedOfMany = new AtomicBoolean();

  KeyGroups(
      Function<? super Set<String>, ? extends @Nullable String> keyGroup,
      int most,
      BiFunction<String, LockMode, GroupMeters> make) {
    this.keyGroup = keyGroup;
    this.most = most;
    this.make = make;
  }

  GroupMeters of(Set<String> keys, LockMode mode) {
    String group = group(keys);
    Map<LockMode, GroupMeters> modes = groups.get(group);
    GroupMeters meters = modes == null ? null : modes.get(mode);
    return meters != null ? meters : first(group, mode);
  }

  private String group(Set<String> keys) {
    try {
      String group = keyGroup.apply(keys);
      if (group != null && !group.isBlank()) {
        return group;
      }
      warnOnce(warnedOfFailure, "returned null or a blank name", null);
    } catch (RuntimeException | Error e) {
      warnOnce(warnedOfFailure, "failed", e);
    }
    return UNKNOWN;
  }

  private GroupMeters first(String group, LockMode mode) {
    String shown = group;
    if (groups.size() >= most && !groups.containsKey(group) && !group.equals(UNKNOWN)) {
      warnOnce(warnedOfMany, "returned more than " + most + " groups (maxGroups)", null);
      shown = OTHER;
    }
    String name = shown;
    return groups
        .computeIfAbsent(name, any -> new ConcurrentHashMap<>())
        .computeIfAbsent(mode, any -> make.apply(name, mode));
  }

  private static void warnOnce(AtomicBoolean warned, String what, @Nullable Throwable e) {
    if (warned.compareAndSet(false, true)) {
      LOG.warn(
          "The keyGroup function {}. Affected locks are tagged \"unknown\" or \"other\". Map every key to one of a few fixed names. This warning is logged once.",
          what,
          e);
    }
  }
}
