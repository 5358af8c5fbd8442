// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

/** A script with its keys and arguments. All keys are on the server that has the first. */
public final class ScriptRequest {

  /** The type of a script's reply: a {@code Long} or a {@code List}. */
  public enum ReplyType {
    INTEGER,
    LIST
  }

  private final LuaScript script;
  private final ReplyType type;
  private final String[] keys;
  private final String[] args;

  /** The arrays are not copied, and must not be changed afterwards. */
  public ScriptRequest(LuaScript script, ReplyType type, String[] keys, String... args) {
    this.script = script;
    this.type = type;
    this.keys = keys;
    this.args = args;
  }

  public LuaScript script() {
    return script;
  }

  public ReplyType type() {
    return type;
  }

  public String[] keys() {
    return keys;
  }

  public String[] args() {
    return args;
  }
}
