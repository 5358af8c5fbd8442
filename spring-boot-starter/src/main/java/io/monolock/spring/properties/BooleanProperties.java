// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/** Reads the Boolean properties that are needed before the property beans exist. */
public final class BooleanProperties {

  private BooleanProperties() {}

  /** Binds the value, unlike a property condition, which treats "true " or "on" as false. */
  public static boolean get(Environment environment, String name, boolean byDefault) {
    return Binder.get(environment).bind(name, Boolean.class).orElseGet(() -> byDefault);
  }
}
