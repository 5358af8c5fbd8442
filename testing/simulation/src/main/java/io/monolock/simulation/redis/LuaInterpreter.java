// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import party.iroiro.luajava.JFunction;
import party.iroiro.luajava.Lua;
import party.iroiro.luajava.lua51.Lua51;

/** Runs scripts on Lua 5.1, with the conversions of Redis. Each thread has its own interpreter. */
public final class LuaInterpreter {
  /** A call crosses into Java as one string, because each native call is expensive. */
  private static final String PRELUDE =
      """
      local execute, sha1hex = execute, sha1hex
      local function try(...)
        local words = {...}
        for i = 1, select('#', ...) do
          local kind = type(words[i])
          if kind == 'number' then
            words[i] = string.format('%.17g', words[i])
          elseif kind ~= 'string' then
            return {err = 'ERR command arguments must be strings or numbers'}
          end
        end
        return execute(table.concat(words, '\\1'))
      end
      redis = {
        pcall = try,
        sha1hex = sha1hex,
        call = function(...)
          local reply = try(...)
          if type(reply) == 'table' and reply.err then error(reply) end
          return reply
        end,
        error_reply = function(text) return {err = text} end,
      }
      function run(script)
        local succeeded, reply = pcall(script)
        if succeeded or type(reply) == 'table' then return reply end
        return {err = 'ERR ' .. reply}
      end
      KEYS, ARGV = {}, {}
      -- The heap is so small that the default would collect it every few calls.
      collectgarbage('setpause', 1000)
      local function undeclared(_, name)
        -- The Java binding uses one global of its own.
        if name ~= '__jthrowable__' then error('global variable ' .. name) end
      end
      setmetatable(_G, {__index = undeclared, __newindex = undeclared})
      """;

  private static final ThreadLocal<LuaInterpreter> CURRENT =
      ThreadLocal.withInitial(LuaInterpreter::new);

  private final Lua lua = new Lua51();
  private final Map<String, Integer> functions = new HashMap<>();
  private @Nullable RedisCommands commands;

  /** An exception of the simulation itself, which a script must not be able to catch. */
  private @Nullable RuntimeException defect;

  private LuaInterpreter() {
    List.of("string", "table", "math").forEach(lua::openLibrary);
    lua.push((JFunction) this::execute);
    lua.setGlobal("execute");
    lua.push((JFunction) LuaInterpreter::sha1hex);
    lua.setGlobal("sha1hex");
    lua.run(PRELUDE);
  }

  /** Returns why the native library cannot be loaded on this platform, if it cannot. */
  public static Optional<String> whyUnavailable() {
    try {
      LuaInterpreter unused = CURRENT.get();
      return Optional.empty();
    } catch (LinkageError e) {
      return Optional.of("The native Lua 5.1 library cannot be loaded: " + e);
    }
  }

  /** Runs a script and returns its reply, or throws an {@link ErrorReplyException}. */
  public static @Nullable Object run(ScriptRequest request, RedisCommands commands) {
    return CURRENT.get().evaluate(request, commands);
  }

  private @Nullable Object evaluate(ScriptRequest request, RedisCommands target) {
    commands = target;
    defect = null;
    int top = lua.getTop();
    try {
      push(Arrays.asList(request.keys()));
      lua.setGlobal("KEYS");
      push(Arrays.asList(request.args()));
      lua.setGlobal("ARGV");
      lua.getGlobal("run");
      lua.refGet(
          functions.computeIfAbsent(request.script().hash(), any -> compile(request.script())));
      lua.pCall(1, 1);
      RuntimeException thrown = defect;
      if (thrown != null) {
        throw thrown;
      }
      return topValue();
    } finally {
      lua.setTop(top);
      commands = null;
    }
  }

  private int compile(LuaScript script) {
    lua.load(new String(script.text(), UTF_8));
    return lua.ref();
  }

  private static int sha1hex(Lua caller) {
    caller.push(LuaScript.sha1(Objects.requireNonNull(caller.toString(1))));
    return 1;
  }

  private int execute(Lua caller) {
    List<String> words = Arrays.asList(Objects.requireNonNull(caller.toString(1)).split("\1", -1));
    try {
      push(Objects.requireNonNull(commands).execute(words));
    } catch (ErrorReplyException e) {
      pushTable("err", "" + e.getMessage());
    } catch (RuntimeException e) {
      defect = e;
      pushTable("err", "ERR " + e);
    }
    return 1;
  }

  private void push(@Nullable Object reply) {
    if (reply instanceof String text) {
      lua.push(text);
    } else if (reply instanceof Long number) {
      lua.push((Number) number.doubleValue());
    } else if (reply instanceof RedisCommands.Status status) {
      pushTable("ok", status.text());
    } else if (reply instanceof List<?> list) {
      lua.createTable(list.size(), 0);
      for (int i = 0; i < list.size(); i++) {
        push(list.get(i));
        lua.rawSetI(-2, i + 1);
      }
    } else {
      lua.push(false);
    }
  }

  private void pushTable(String field, String text) {
    lua.createTable(0, 1);
    lua.push(text);
    lua.setField(-2, field);
  }

  private @Nullable Object topValue() {
    return switch (Objects.requireNonNull(lua.type(-1))) {
      case NUMBER -> (long) lua.toNumber(-1);
      case STRING -> lua.toString(-1);
      case BOOLEAN -> lua.toBoolean(-1) ? (Object) 1L : null;
      case TABLE -> topTable();
      default -> null;
    };
  }

  private List<@Nullable Object> topTable() {
    lua.getField(-1, "err");
    String error = lua.toString(-1);
    lua.pop(1);
    if (error != null) {
      throw new ErrorReplyException(error);
    }
    List<@Nullable Object> list = new ArrayList<>();
    for (lua.rawGetI(-1, 1); !lua.isNil(-1); lua.rawGetI(-1, list.size() + 1)) {
      list.add(topValue());
      lua.pop(1);
    }
    lua.pop(1);
    return list;
  }
}
