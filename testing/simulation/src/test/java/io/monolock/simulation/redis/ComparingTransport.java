// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.monolock.redis.command.ScriptTransport;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ParkedReply;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import reactor.core.publisher.Mono;

/**
 * Runs each script on a real Redis and then, at the same wall-clock time, on the simulated one.
 * Records any difference in the replies or the contents of the keys.
 */
final class ComparingTransport implements ScriptTransport, Keyspace.Clock {
  private static final LuaScript DUMP = LuaScript.load("dump");

  /** The clock of Redis moves on during a script, so TTLs differ by the time that it takes. */
  private static final String TEMPLATE =
      """
      local start = redis.call('TIME')
      local function script()
      %s
      end
      local reply = script()
      local finish = redis.call('TIME')
      local failed = type(reply) == 'table' and reply.err
      return {start[1] * 1000000 + start[2], finish[1] * 1000000 + finish[2], failed or reply}
      """;

  final Set<String> scripts = new TreeSet<>();
  final List<AssertionError> differences = new ArrayList<>();
  final Keyspace keyspace = new Keyspace(this);

  private final RedisServer server;
  private final String replicationId;
  private long micros;
  private long longestScriptMillis;

  ComparingTransport(RedisServer server) {
    this.server = server;
    this.replicationId =
        server
            .commandAsString("INFO", "replication")
            .replaceAll("(?s).*master_replid:(\\w+).*", "$1");
  }

  /** Runs the script at once, as if a signal had been waiting. */
  @Override
  public Mono<ParkedReply> runParked(
      String[] lists, Duration timeout, ScriptRequest request, Predicate<Object> isGrant) {
    return run(request, false, reply -> new ParkedReply(reply, null, true));
  }

  @Override
  public <T> Mono<T> run(ScriptRequest request, boolean tracked, Function<Object, T> decoder) {
    return Mono.fromSupplier(
        () -> {
          if (request.script().name().equals("signal")) {
            return decoder.apply(1L); // Its list expires before it could be compared.
          }
          int from = request.script().parameters().indexOf("from");
          boolean transfers = from >= 0 && from < request.args().length;
          scripts.add(request.script().name() + (transfers ? " from" : ""));
          deleteKeysThatExpireSoon();
          Object reply = compare(request);
          compare(new ScriptRequest(DUMP, ScriptRequest.ReplyType.LIST, request.keys()));
          if (reply instanceof String error) {
            throw new StoreFailure(Reason.MISUSE, false, error, null);
          }
          return decoder.apply(reply);
        });
  }

  /** Keeps a slow run from comparing across the moment at which a key expires. */
  private void deleteKeysThatExpireSoon() {
    List<?> time =
        (List<?>) server.command("EVAL", "return {tonumber(redis.call('TIME')[1])}", "0");
    long soon = ((Long) time.get(0) + 2) * 1_000 + 500;
    for (String key : keyspace.keys()) {
      if (keyspace.peek(key).expiresAt() < soon) {
        server.command("DEL", key);
        keyspace.put(key, null);
      }
    }
  }

  private Object compare(ScriptRequest request) {
    String text = new String(request.script().text(), UTF_8).replace("redis.call('TIME')", "start");
    List<String> words =
        new ArrayList<>(List.of("EVAL", TEMPLATE.replace("%s", text), "" + request.keys().length));
    words.addAll(List.of(request.keys()));
    words.addAll(List.of(request.args()));
    List<?> real = (List<?>) server.command(words.toArray(String[]::new));
    micros = (Long) real.get(0);
    longestScriptMillis = Math.max(longestScriptMillis, ((Long) real.get(1) - micros) / 1_000);

    Object simulated;
    try {
      simulated =
          LuaInterpreter.run(
              request, new RedisCommands(keyspace, replicationId, RedisCommands.Writes.ALL, null));
    } catch (ErrorReplyException e) {
      simulated = e.getMessage();
    }
    try {
      assertSame(simulated, real.get(2));
    } catch (AssertionError e) {
      differences.add(
          new AssertionError(
              "%s %s: %s, but Redis replied %s"
                  .formatted(
                      request.script().name(), List.of(request.args()), simulated, real.get(2)),
              e));
    }
    return real.get(2);
  }

  private void assertSame(Object simulated, Object real) {
    if (simulated instanceof List<?> one && real instanceof List<?> other) {
      assertThat(one).hasSameSizeAs(other);
      for (int i = 0; i < one.size(); i++) {
        assertSame(one.get(i), other.get(i));
      }
    } else if (simulated instanceof Long one
        && real instanceof Long other
        && Math.abs(other) > 100) {
      // Redis may also have read its clock for the script before it ran.
      assertThat(one).isCloseTo(other, within(100 + 2 * longestScriptMillis));
    } else {
      assertThat(simulated).isEqualTo(real);
    }
  }

  @Override
  public <T> Mono<T> runGrant(
      ScriptRequest request,
      boolean tracked,
      Predicate<Object> isGrant,
      BiFunction<Object, StoreFailure, T> decoder) {
    return run(request, false, reply -> decoder.apply(reply, null));
  }

  @Override
  public boolean openTracked(String key) {
    return true;
  }

  @Override
  public Executor beforeNextWrite(String key) {
    return null;
  }

  @Override
  public long micros() {
    return micros;
  }

  @Override
  public long nanos() {
    return micros * 1_000;
  }

  @Override
  public void afterMillis(long millis, Runnable task) {
    throw new UnsupportedOperationException("No key is tracked");
  }
}
