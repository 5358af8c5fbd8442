// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

/** Supplies the connection settings that Spring currently has. Its methods may block. */
interface SettingsSource {

  /** Reads the settings, or throws if they are invalid. */
  Settings read();

  /** Returns whether the settings have changed without an event. Polled, so it must be cheap. */
  default boolean hasChanged() {
    return false;
  }

  /** Returns whether the application may discard the object that supplies the settings. */
  default boolean isReplaceable() {
    return false;
  }

  /**
   * The result of one read.
   *
   * @param access the servers that the application uses, with their credentials and options
   * @param target the servers and database that a newly started instance would use
   * @param origin names the property or bean that has the target, for messages
   */
  record Settings(RedisAccess access, RedisAccess target, String origin) {

    Settings(RedisAccess access, String origin) {
      this(access, access, origin);
    }
  }
}
