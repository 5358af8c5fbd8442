// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.command;

import io.monolock.redis.support.HashSlots;
import io.monolock.redis.support.LuaScript;
import io.monolock.store.LockKeys;
import java.util.Arrays;
import java.util.List;

/**
 * The Redis names of lock keys and of their auxiliary keys; see docs/contributing/redis-layout.md.
 */
public final class KeyNames {

  public static final String FENCE = ":fence";
  public static final String HOLDERS = ":shared";
  public static final String ABOUT = ":about";
  public static final String QUEUE = ":queue";
  public static final String OVERFLOW = QUEUE + ":overflow";

  /**
   * The name is deliberately unusual, because popping from an application's list would lose data.
   */
  public static final String SIGNAL = QUEUE + ":monolock:signal";

  private static final int TICKET_ID_LENGTH = 16;

  private final String prefix;
  private final boolean hashTagged;

  public KeyNames(String prefix, boolean hashTagged) {
    this.prefix = prefix;
    this.hashTagged = hashTagged;
  }

  /** Returns the suffix of a waiter's ticket. Key names appear in errors, so it hides the token. */
  public static String ticket(String token) {
    return QUEUE + ":" + LuaScript.sha1(token).substring(0, TICKET_ID_LENGTH);
  }

  /** Whether all keys of a script must be in one hash slot. */
  boolean hasSlots() {
    return hashTagged;
  }

  /** Returns the hash slot of a call's keys, or 0 if the server has none. */
  public int slotOf(LockKeys keys) {
    return hashTagged ? HashSlots.of(first(keys)) : 0;
  }

  public List<LockKeys> partition(LockKeys keys) {
    return hashTagged && keys.size() > 1 ? HashSlots.partition(keys, this::name) : List.of(keys);
  }

  public void checkSlots(LockKeys keys, boolean withAuxiliaryKeys) {
    if (hashTagged) {
      HashSlots.check(keys, this::name, withAuxiliaryKeys);
    }
  }

  public String name(String key) {
    return prefix.isEmpty() ? key : prefix + key;
  }

  /** Returns the name by which a call is routed; all keys of a call are on one server. */
  String first(LockKeys keys) {
    return name(keys.asList().get(0));
  }

  /** Returns the name of an auxiliary key, given the Redis name of its lock key. */
  public String auxiliary(String name, String suffix) {
    if (!hashTagged) {
      return name + suffix;
    }
    if (!HashSlots.hasTag(name)) {
      return "{" + name + "}" + suffix;
    }
    // {a}:shared belongs to the lock a, so the lock {a} needs a name that no other lock produces.
    // The two have always shared a fence key, whose tokens increase for both.
    boolean isOnlyATag = name.startsWith("{") && name.indexOf('}') == name.length() - 1;
    return isOnlyATag && !suffix.equals(FENCE) ? name + suffix + "{}" : name + suffix;
  }

  /** Returns the lock keys, followed by one group of auxiliary keys for each suffix. */
  public String[] of(LockKeys keys, String... suffixes) {
    int count = keys.size();
    String[] names = new String[(1 + suffixes.length) * count];
    for (int i = 0; i < names.length; i++) {
      names[i] =
          i < count
              ? name(keys.asList().get(i))
              : auxiliary(names[i % count], suffixes[i / count - 1]);
    }
    return names;
  }

  /** Like {@link #of}, without the lock keys. */
  public String[] auxiliaryOf(LockKeys keys, String... suffixes) {
    String[] names = of(keys, suffixes);
    return Arrays.copyOfRange(names, keys.size(), names.length);
  }
}
