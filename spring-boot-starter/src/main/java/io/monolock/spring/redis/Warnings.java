// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each warning once, however often the settings are read. */
final class Warnings {

  private final Logger log;
  private final Set<String> logged = ConcurrentHashMap.newKeySet();

  Warnings(Class<?> owner) {
    this.log = LoggerFactory.getLogger(owner);
  }

  /** Takes an SLF4J format. */
  void once(String format, Object... arguments) {
    if (logged.add(format + List.of(arguments))) {
      log.warn(format, arguments);
    }
  }
}
