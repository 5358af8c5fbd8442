// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/** Warns about the deprecated properties that an application sets. */
public final class DeprecatedProperties {

  private static final Logger LOG = LoggerFactory.getLogger("io.monolock.spring.PropertyWarnings");

  /** Each deprecated name with its remaining effect. */
  public static final Map<String, String> EFFECTS =
      Map.of(
          "monolock.hand-overs", "0 means a turn of 0s, and other values have no effect",
          "monolock.hand-over-time", "its value is used as the turn",
          "monolock.step-back", "it has no effect");

  private DeprecatedProperties() {}

  public static void log(Environment environment) {
    Binder binder = Binder.get(environment);
    EFFECTS.forEach(
        (name, effect) -> {
          if (binder.bind(name, String.class).isBound()) {
            LOG.warn(
                "{} is deprecated: {}. Use monolock.turn, which takes precedence.", name, effect);
          }
        });
  }
}
