// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.simulation.world.Command.Kind;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A request to a server, with the store commands that it represents for the invariants. A batched
 * script represents several.
 *
 * @param script null for {@code WAIT}
 * @param parkedOn the lists of the {@code BLPOP} that precedes the script; empty if there is none
 */
record Request(@Nullable ScriptRequest script, List<Command> commands, List<String> parkedOn) {

  Request(@Nullable ScriptRequest script, List<Command> commands) {
    this(script, commands, List.of());
  }

  Request behindPop(String[] lists) {
    return new Request(script, commands, List.of(lists));
  }

  boolean isParked() {
    return !parkedOn.isEmpty();
  }

  /** Returns the {@code WAIT} that follows this request. */
  Request thenWait() {
    Command grant = commands.get(0);
    return new Request(
        null,
        List.of(
            new Command(
                Kind.WAIT, grant.keys(), "", "", Duration.ZERO, grant.permits(), grant.process())));
  }

  /** Decodes the arguments of a script by the names that it declares. */
  static Request of(ScriptRequest script, SimulatedProcess process) {
    String name = script.script().name();
    int argsPerCall = Math.min(script.args().length, script.script().parameters().size());
    int calls = argsPerCall == 0 ? 1 : script.args().length / argsPerCall;
    int keysPerCall = script.keys().length / calls;
    return new Request(
        script,
        IntStream.range(0, calls)
            .mapToObj(
                i ->
                    command(
                        name,
                        lockKeys(
                            name.startsWith("extend")
                                ? slice(script.keys(), i, keysPerCall)
                                : script.keys()),
                        arguments(script, slice(script.args(), i, argsPerCall)),
                        process))
            .toList());
  }

  private static String[] slice(String[] all, int index, int length) {
    return Arrays.copyOfRange(all, index * length, (index + 1) * length);
  }

  /** A script on a quorum member's marker alone gets that key's prefix. */
  private static LockKeys lockKeys(String[] names) {
    return LockKeys.of(
        Arrays.stream(names)
            .filter(name -> names.length == 1 || !name.startsWith("monolock:"))
            .map(LockState::lockKeyOf)
            .collect(Collectors.toSet()));
  }

  private static Map<String, String> arguments(ScriptRequest script, String[] values) {
    List<String> names = script.script().parameters();
    return IntStream.range(0, Math.min(names.size(), values.length))
        .boxed()
        .collect(Collectors.toMap(names::get, i -> values[i]));
  }

  private static Command command(
      String name, LockKeys keys, Map<String, String> args, SimulatedProcess process) {
    String token = args.getOrDefault("token", "");
    String from = args.get("from");
    int limit = Integer.parseInt(args.getOrDefault("permits", "0"));
    boolean isShared = name.endsWith("_shared") || name.endsWith("_readers");
    String millis = args.getOrDefault("ttl", args.getOrDefault("keepFor", "0"));
    return new Command(
        from != null ? Kind.TRANSFER : kindOf(name),
        keys,
        from != null ? from : token,
        from != null ? token : "",
        Duration.ofMillis(Long.parseLong(millis)),
        limit > 0 ? limit : isShared ? Mode.UNLIMITED : 1,
        process);
  }

  private static Kind kindOf(String script) {
    return switch (script) {
      case "acquire", "acquire_fair", "acquire_shared", "acquire_readers" -> Kind.ACQUIRE;
      case "extend", "extend_shared" -> Kind.EXTEND;
      case "release", "release_shared" -> Kind.RELEASE;
      case "remaining", "remaining_shared", "shares" -> Kind.REMAINING;
      case "raise_fence" -> Kind.RAISE_FENCE;
      case "inspect", "holders_of", "queue_length" -> Kind.INSPECT;
      case "force_release" -> Kind.FORCE_RELEASE;
      case "leave" -> Kind.LEAVE;
      case "incarnation" -> Kind.DECLARE_NEW;
      case "watch" -> Kind.WATCH;
      case "signal", "signal_permits" -> Kind.SIGNAL;
      default -> throw new IllegalArgumentException("Add the script " + script + " to Request");
    };
  }

  /** Returns what a reply means for one of the commands; null if that command did nothing. */
  @Nullable Object result(int index, Object reply) {
    Kind kind = commands.get(index).kind();
    if (script == null
        || kind == Kind.INSPECT
        || kind == Kind.DECLARE_NEW
        || kind == Kind.REMAINING) {
      return reply;
    }
    long code = (Long) (reply instanceof List<?> list ? list.get(index) : reply);
    if (kind != Kind.ACQUIRE && kind != Kind.TRANSFER) {
      return code == 1;
    }
    Map<String, String> args = arguments(script, script.args());

    boolean fenced = "1".equals(args.get("fenced"));
    return code == 0 ? null : Reply.of(code).grant(fenced);
  }

  @Override
  public String toString() {
    return commands.stream().map(Command::toString).collect(Collectors.joining(", "));
  }
}
