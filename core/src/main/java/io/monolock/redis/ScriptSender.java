// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.lettuce.core.ScriptOutputType.INTEGER;
import static io.lettuce.core.ScriptOutputType.MULTI;
import static io.monolock.redis.Topology.Purpose.ANY;
import static io.monolock.redis.Topology.Purpose.ATTEMPT;
import static io.monolock.redis.Topology.Purpose.GRANT;

import io.lettuce.core.ScriptOutputType;
import io.monolock.redis.ScriptReplies.Reply;
import io.monolock.redis.Topology.Purpose;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Transfer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Sends the scripts of a store, each over the connection that is meant for it. */
final class ScriptSender {

  /** The key in which a quorum member records when it may last have lost data. */
  static final String MARKER = "monolock:beginning";

  private static final LuaScript WATCH = LuaScript.load("watch");

  /** The argument of every acquisition script that selects a dry run, and its value. */
  private static final int DRY_RUN_INDEX = 4;

  private static final String DRY_RUN = "2";

  /** The scripts that grant locks in one mode, and the type of their replies. */
  record GrantScripts(
      LuaScript acquire, LuaScript acquireAsMember, LuaScript transfer, ScriptOutputType type) {

    static GrantScripts load(String acquire, String transfer, ScriptOutputType type) {
      return new GrantScripts(
          LuaScript.load(acquire),
          LuaScript.wrapped("acquire_as_member", acquire),
          LuaScript.load(transfer),
          type);
    }
  }

  /** Receives the reply to a waiter's attempt before the waiter does. */
  interface Listener {
    void onReply(Reply reply, boolean wasTracked);
  }

  final Topology topology;
  final KeyNames keyNames;
  final WakeUps wakeUps;

  /** How many replicas a grant waits for; null for none. */
  final @Nullable ReplicaRequirement replicas;

  /** Whether each grant says of which incarnation the server was. */
  volatile boolean isMember;

  ScriptSender(
      Topology topology,
      KeyNames keyNames,
      WakeUps wakeUps,
      @Nullable ReplicaRequirement replicas) {
    this.topology = topology;
    this.keyNames = keyNames;
    this.wakeUps = wakeUps;
    this.replicas = replicas;
  }

  /** Whether a script did what it is for. */
  Mono<Boolean> isDone(LockKeys keys, LuaScript script, String[] names, String... args) {
    return new ScriptCall<Long, Boolean>(
        route(keys, ANY), script, INTEGER, names, args, (answer, over) -> answer == 1);
  }

  Mono<Long> integer(LockKeys keys, LuaScript script, String[] names, String... args) {
    return new ScriptCall<Long, Long>(
        route(keys, ANY), script, INTEGER, names, args, (answer, over) -> answer);
  }

  Mono<List<Object>> list(LockKeys keys, LuaScript script, String[] names, String... args) {
    return new ScriptCall<List<Object>, List<Object>>(
        route(keys, ANY), script, MULTI, names, args, (answer, over) -> answer);
  }

  private Route route(LockKeys keys, Purpose purpose) {
    return topology.route(keyNames.first(keys), purpose);
  }

  /** Runs a script that returns one integer for each of the given number of calls. */
  Mono<List<Long>> integers(int calls, LuaScript script, String[] names, String... args) {
    return new ScriptCall<List<Object>, List<Long>>(
        topology.route(names[0], ANY),
        script,
        MULTI,
        names,
        args,
        (reply, over) ->
            reply.subList(0, calls).stream()
                .map(Long.class::cast)
                .map(Objects::requireNonNull)
                .toList());
  }

  /** Tracks a ticket, and emits whether it exists. */
  Mono<Boolean> track(String ticket) {
    return new ScriptCall<Long, Boolean>(
        topology.route(ticket, ATTEMPT),
        WATCH,
        INTEGER,
        new String[] {ticket},
        new String[0],
        (reply, over) -> reply == 1);
  }

  /** Returns the main connection for the keys, or null if it is not open. */
  @Nullable PipelinedConnection connection(LockKeys keys) {
    return route(keys, ANY).usable();
  }

  /** Returns whether the tracked connection for the keys is open, and starts opening it if not. */
  boolean openTracked(LockKeys keys) {
    return topology.openWait(keyNames.first(keys));
  }

  /**
   * Sends an acquisition. A grant that waits for replicas uses an untracked connection, so in that
   * case a waiter first makes a dry run over the tracked one.
   *
   * @param waiter null unless the attempt is to use the tracked connection
   */
  Mono<Reply> acquire(
      LockKeys keys,
      @Nullable Listener waiter,
      GrantScripts scripts,
      String[] names,
      String... args) {
    if (replicas == null) {
      Route route = route(keys, waiter == null ? ANY : ATTEMPT);
      BiFunction<Object, PipelinedConnection, Reply> decode =
          (reply, over) -> report(Reply.decode(reply), waiter, true);
      return isMember
          ? new ScriptCall<>(route, scripts.acquireAsMember, MULTI, withMarker(names), args, decode)
          : new ScriptCall<>(route, scripts.acquire, scripts.type, names, args, decode);
    }
    Mono<Reply> acquisition =
        confirmed(keys, scripts.acquire, scripts.type, names, args)
            .map(reply -> report(reply, waiter, false));
    if (waiter == null) {
      return acquisition;
    }
    String[] dryRun = args.clone();
    dryRun[DRY_RUN_INDEX] = DRY_RUN;
    return reply(route(keys, ATTEMPT), scripts.acquire, scripts.type, names, dryRun)
        .flatMap(reply -> reply.isGranted() ? acquisition : Mono.just(report(reply, waiter, true)));
  }

  private static Reply report(Reply reply, @Nullable Listener waiter, boolean wasTracked) {
    if (waiter != null) {
      waiter.onReply(reply, wasTracked);
    }
    return reply;
  }

  private String[] withMarker(String[] names) {
    String[] all = Arrays.copyOf(names, names.length + 1);
    all[names.length] = keyNames.name(MARKER);
    return all;
  }

  /** Sends a transfer, followed by the acquisition if the current holder does not hold all keys. */
  Mono<Transfer> transfer(
      LockKeys keys,
      @Nullable Listener waiter,
      GrantScripts scripts,
      String[] names,
      boolean fenced,
      Supplier<Mono<Grant>> acquisition,
      String... args) {
    return confirmed(keys, scripts.transfer, scripts.type, names, args)
        .flatMap(
            reply ->
                reply.isNotHeld()
                    ? acquisition.get().map(grant -> new Transfer(false, grant))
                    : Mono.just(new Transfer(true, report(reply, waiter, false).grant(fenced))));
  }

  /** Runs a script, and holds a grant back until the configured replicas have it. */
  private Mono<Reply> confirmed(
      LockKeys keys, LuaScript script, ScriptOutputType type, String[] names, String[] args) {
    ReplicaRequirement replicas = this.replicas;
    if (replicas == null) {
      return reply(route(keys, ANY), script, type, names, args);
    }
    return new ScriptCall<Object, Mono<Reply>>(
            route(keys, GRANT),
            script,
            type,
            names,
            args,
            (encoded, over) -> {
              Reply reply = Reply.decode(encoded);
              return reply.isGranted()
                  ? over.replicaAcks.of(replicas).thenReturn(reply)
                  : Mono.just(reply);
            })
        .flatMap(Function.identity());
  }

  private static Mono<Reply> reply(
      Route route, LuaScript script, ScriptOutputType type, String[] names, String[] args) {
    return new ScriptCall<Object, Reply>(
        route, script, type, names, args, (reply, over) -> Reply.decode(reply));
  }
}
