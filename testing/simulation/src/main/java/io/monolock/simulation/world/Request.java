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
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * What is sent to a server, with the store calls that it stands for, which are what the invariants
 * see. A batched script stands for several.
 *
 * @param script null for {@code WAIT}
 */
record Request(@Nullable ScriptRequest script, List<Command> commands) {

  /** Returns the {@code WAIT} that follows this request. */
  Request thenWait() {
    Command grant = commands.get(0);
    return new Request(
        null,
        List.of(
            new Command(
                Kind.WAIT, grant.keys(), "", "", Duration.ZERO, grant.permits(), grant.process())));
  }

  /** Decodes the arguments of a script, as its header describes them. */
  static Request of(ScriptRequest script, SimulatedProcess process) {
    String name = script.script().name();
    int argsPerCall =
        switch (name) {
          case "acquire_readers" -> 4;
          case "extend", "extend_shared", "release_shared" -> 2;
          default -> script.args().length;
        };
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
                        slice(script.args(), i, argsPerCall),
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

  private static Command command(
      String name, LockKeys keys, String[] args, SimulatedProcess process) {
    Kind kind = kindOf(name);
    boolean isQueued =
        (kind == Kind.ACQUIRE || kind == Kind.TRANSFER)
            && (name.endsWith("_fair") || name.endsWith("_shared"));
    int permits = name.endsWith("_shared") || name.endsWith("_readers") ? Mode.UNLIMITED : 1;
    if (isQueued && !args[5].equals("0")) {
      permits = Integer.parseInt(args[5]);
    }
    String token =
        switch (kind) {
          case INSPECT, FORCE_RELEASE, DECLARE_NEW, WATCH -> "";
          case TRANSFER -> args[isQueued ? 8 : 0];
          default -> args[0];
        };
    String millis =
        switch (kind) {
          case ACQUIRE -> args[2];
          case TRANSFER -> args[isQueued ? 2 : 3];
          case EXTEND, RELEASE -> args.length > 1 ? args[1] : "0";
          default -> "0";
        };
    String next = kind == Kind.TRANSFER ? args[isQueued ? 0 : 1] : "";
    return new Command(
        kind, keys, token, next, Duration.ofMillis(Long.parseLong(millis)), permits, process);
  }

  private static Kind kindOf(String script) {
    return switch (script) {
      case "acquire", "acquire_fair", "acquire_shared", "acquire_readers" -> Kind.ACQUIRE;
      case "extend", "extend_shared" -> Kind.EXTEND;
      case "release", "release_shared" -> Kind.RELEASE;
      case "remaining", "remaining_shared", "shares" -> Kind.REMAINING;
      case "transfer", "transfer_fair", "transfer_shared" -> Kind.TRANSFER;
      case "raise_fence" -> Kind.RAISE_FENCE;
      case "inspect", "holders_of", "queue_length" -> Kind.INSPECT;
      case "force_release" -> Kind.FORCE_RELEASE;
      case "leave" -> Kind.LEAVE;
      case "incarnation" -> Kind.DECLARE_NEW;
      case "watch" -> Kind.WATCH;
      default -> throw new IllegalArgumentException("Add the script " + script + " to Request");
    };
  }

  /** Returns what a reply means for one of the commands; null if that command did nothing. */
  @Nullable Object answer(int index, Object reply) {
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
    String name = script.script().name();
    boolean hasFlags = !name.equals("acquire_readers");
    boolean isDryRun = hasFlags && kind == Kind.ACQUIRE && isArgument(script, 4, "2");
    boolean fenced = hasFlags && isArgument(script, name.equals("transfer") ? 4 : 3, "1");
    return code == 0 || (isDryRun && code > 0) ? null : Reply.of(code).grant(fenced);
  }

  private static boolean isArgument(ScriptRequest script, int index, String value) {
    return index < script.args().length && script.args()[index].equals(value);
  }

  @Override
  public String toString() {
    return commands.stream().map(Command::toString).collect(Collectors.joining(", "));
  }
}
