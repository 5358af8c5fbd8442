// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.store.LockKeys;
import java.util.Arrays;

/**
 * The names that keys have in Redis: those of locks, with the prefix of a store, and those that a
 * lock may have beside it, on the same server.
 */
final class Companions {

  /** Behind a lock key: where the last fencing number is. */
  static final String FENCE = ":fence";

  /** Behind a lock key that is shared: where its holders are. */
  static final String HOLDERS = ":shared";

  /** Behind a lock key that is shared: where the metadata of its holders are. */
  static final String ABOUT = ":about";

  /** Behind a lock key: where its waiters have their places. */
  static final String QUEUE = ":queue";

  private final String prefix;
  private final boolean hashTagged;

  Companions(String prefix, boolean hashTagged) {
    this.prefix = prefix;
    this.hashTagged = hashTagged;
  }

  void checkSlots(LockKeys keys, boolean withAuxiliaryKeys) {
    if (hashTagged) {
      HashSlots.check(keys, this::name, withAuxiliaryKeys);
    }
  }

  /** The key as it is in Redis. */
  String name(String key) {
    return prefix.isEmpty() ? key : prefix + key;
  }

  /** Any key would do to find the server: all are on one. */
  String first(LockKeys keys) {
    return name(keys.asList().get(0));
  }

  /** The lock keys. */
  String[] of(LockKeys keys) {
    String[] names = keys.asList().toArray(new String[0]);
    if (!prefix.isEmpty()) {
      Arrays.setAll(names, i -> prefix + names[i]);
    }
    return names;
  }

  /** The queue of each lock key. */
  String[] queues(LockKeys keys) {
    String[] all = of(keys, QUEUE);
    return Arrays.copyOfRange(all, all.length / 2, all.length);
  }

  /** The lock keys, then for each of these endings the companion of each of them. */
  String[] of(LockKeys keys, String... endings) {
    String[] locks = of(keys);
    String[] all = Arrays.copyOf(locks, (1 + endings.length) * locks.length);
    for (int i = locks.length; i < all.length; i++) {
      int lock = i % locks.length;
      String suffix = endings[i / locks.length - 1];
      all[i] = hashTagged ? HashSlots.companion(locks[lock], suffix) : locks[lock] + suffix;
    }
    return all;
  }
}
