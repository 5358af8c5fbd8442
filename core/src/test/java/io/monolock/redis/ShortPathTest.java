// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.ScriptState.NOW;
import static io.monolock.redis.ScriptState.TOKENS;
import static io.monolock.redis.ScriptState.TTL;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * From the same generated state, a script gives the same reply, leaves the same keys and wakes the
 * same waiters with and without its short path (shortcut.lua).
 */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class ShortPathTest {

  private static final int SEEDS = 3_000;

  /**
   * Creates a state, runs a script in it at a fixed time, and describes the result. The last two
   * arguments are the state and the microseconds.
   */
  private static final String HARNESS =
      """
      local micros, state, real = table.remove(ARGV), table.remove(ARGV), redis
      local names = {'a', 'a:shared', 'a:about', 'a:queue', 'a:overflow', 'a:ticket', 'a:fence'}
      real.call('DEL', unpack(names))
      for line in string.gmatch(state, '[^\\n]+') do
        local words = {}
        for word in string.gmatch(line, '([^\\t]*)\\t') do words[#words + 1] = word end
        real.call(unpack(words))
      end

      local wakesWriters = false
      local function observed(call)
        return function(command, key, ...)
          if command == 'TIME' then return {'SECONDS', micros} end
          local reply = call(command, key, ...)
          wakesWriters = wakesWriters or key == 'a' and reply ~= false
              and (command == 'SET' or command == 'DEL' or command == 'PEXPIREAT')
          return reply
        end
      end
      local redis = setmetatable(
          {call = observed(real.call), pcall = observed(real.pcall)}, {__index = real})
      local succeeded, reply = pcall(function()
      SCRIPT
      end)

      local failure = type(reply) == 'table' and reply.err or not succeeded and reply
      local result = {failure and string.match(failure, '%u%u%u+') or reply, tostring(wakesWriters)}
      for _, key in ipairs(names) do
        local kind, expiry = real.call('TYPE', key).ok, real.call('PEXPIRETIME', key)
        -- A TTL that was set with PX counts from the real time, and is rounded to minutes.
        if expiry > 0 and expiry < SECONDS * 1000 then
          expiry = math.floor(real.call('PTTL', key) / 60000 + 0.5)
        end
        result[#result + 1] = {key, expiry,
            kind == 'string' and real.call('GET', key)
            or kind == 'hash' and real.call('HGETALL', key)
            or kind == 'zset' and real.call('ZRANGE', key, 0, -1, 'WITHSCORES') or kind}
      end
      return result
      """
          .replace("SECONDS", Long.toString(NOW / 1_000));

  private static final String SHORT_PATH = "(function Shortcut_(add|remove|fence)\\(.*\\))";

  private record Call(List<String> keys, ScriptArgs args) {}

  private final RedisServer server;

  ShortPathTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void requireExactExpiries() {
    assumeFalse(server.version().startsWith("6."), "PEXPIRETIME requires Redis 7");
  }

  @Test
  void readLockIsAcquiredAlike() {
    LuaScript script = LuaScript.load("acquire_shared");
    compare(script, "local count, from", state -> inQueueOrder(script, state, 0, 1));
  }

  @Test
  void permitsAreAcquiredAlike() {
    LuaScript script = LuaScript.load("acquire_shared");
    compare(
        script,
        "local count, from",
        state -> inQueueOrder(script, state, state.pick(3, 4, 5, 100), state.pick(1, 1, 2, 3)));
  }

  @Test
  void sharedLockIsReleasedAlike() {
    LuaScript script = LuaScript.load("release_shared");
    compare(
        script,
        "local count, now",
        state ->
            new Call(
                List.of("a", "a:shared", "a:about"),
                script
                    .args()
                    .with("token", token(state))
                    .with("keepFor", state.pick("0", "0", "0", "0", "5"))));
  }

  @Test
  void fencedLockIsAcquiredAlike() {
    LuaScript script = LuaScript.load("acquire");
    compare(
        script,
        "local owned, ttls",
        state -> new Call(List.of("a", "a:fence"), grant(script, state).with("fenced", "1")));
  }

  private static String token(ScriptState state) {
    return state.pick(TOKENS.toArray(String[]::new));
  }

  private static ScriptArgs grant(LuaScript script, ScriptState state) {
    return script
        .args()
        .with("token", token(state))
        .with("metadata", state.pick("", "new"))
        .with("ttl", rarely(state, state.pick("0", "1.5", "1".repeat(16)), Long.toString(TTL)))
        .with("style", rarely(state, state.pick("1", "2"), "0"));
  }

  private static Call inQueueOrder(LuaScript script, ScriptState state, int permits, int weight) {
    String entry = rarely(state, state.pick("1", "3"), state.pick("0", "2"));
    String fenced = rarely(state, "1", "0");
    List<String> keys =
        new ArrayList<>(List.of("a", "a:shared", "a:about", "a:queue", "a:overflow"));
    if (!entry.equals("0")) {
      keys.add("a:ticket");
    }
    if (fenced.equals("1")) {
      keys.add("a:fence");
    }
    return new Call(
        keys,
        grant(script, state)
            .with("fenced", fenced)
            .with("permits", Integer.toString(permits))
            .with("waited", "0")
            .with("entry", entry)
            .with("weight", weight == 1 ? null : Integer.toString(weight))
            .with("from", rarely(state, RedisStoreTestBase.BOB, null)));
  }

  private static String rarely(ScriptState state, String rare, String usual) {
    return state.oneIn(15) ? rare : usual;
  }

  /**
   * @param generalPath the start of a line that only the general path reaches
   */
  private void compare(LuaScript script, String generalPath, Function<ScriptState, Call> calls) {
    String text = new String(script.text(), UTF_8);
    assertThat(text).containsOnlyOnce(generalPath).containsPattern(SHORT_PATH);
    String whole = load(text);
    String general = load(text.replaceAll(SHORT_PATH, "$1 do return end"));
    String shortOnly = load(text.replace(generalPath, "do return 'general' end " + generalPath));

    int served = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
      ScriptState state = new ScriptState(new SplittableRandom(seed));
      Call call = calls.apply(state);
      String micros = state.pick("0", "7", "999");
      String result = run(whole, call, state, micros);

      assertThat(result)
          .as("seed %d: %s in%n%s", seed, List.of(call.args.toArray()), state)
          .isEqualTo(run(general, call, state, micros));
      served += run(shortOnly, call, state, micros).matches("\\[\\[?\\d.*") ? 1 : 0;
    }
    assertThat(served).as("calls that the short path served").isBetween(SEEDS / 20, SEEDS / 2);
  }

  private String load(String script) {
    return server.commandAsString("SCRIPT", "LOAD", HARNESS.replace("SCRIPT", script));
  }

  private String run(String hash, Call call, ScriptState state, String micros) {
    List<String> words = new ArrayList<>(List.of("EVALSHA", hash, "" + call.keys.size()));
    words.addAll(call.keys);
    words.addAll(List.of(call.args.toArray()));
    words.addAll(List.of(state.toString(), micros));
    return String.valueOf(server.command(words.toArray(String[]::new)));
  }
}
