// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The arguments of one call of a {@link LuaScript}, set by name. */
public final class ScriptArgs {

  private final LuaScript script;
  private final String[] values;
  private int length;

  ScriptArgs(LuaScript script) {
    this.script = script;
    this.values = new String[script.parameters().size()];
    Arrays.fill(values, "");
  }

  /** Sets an argument, unless the value is null. */
  public ScriptArgs with(String name, @Nullable String value) {
    if (value != null) {
      int index = script.indexOf(name);
      values[index] = value;
      length = Math.max(length, index + 1);
    }
    return this;
  }

  /** Returns the values up to the last one that is set. Those before it default to empty. */
  public String[] toArray() {
    return Arrays.copyOf(values, length);
  }
}
