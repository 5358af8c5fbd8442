// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static io.monolock.redis.command.KeyNames.ABOUT;
import static io.monolock.redis.command.KeyNames.FENCE;
import static io.monolock.redis.command.KeyNames.HOLDERS;
import static io.monolock.redis.command.KeyNames.OVERFLOW;
import static io.monolock.redis.command.KeyNames.QUEUE;
import static io.monolock.redis.command.ScriptReplies.waited;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.redis.waiting.ParkedAttempts;
import io.monolock.redis.waiting.QueueGate;
import io.monolock.redis.waiting.QueueGate.Admission;
import io.monolock.redis.waiting.QueueWatch;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * A view of a {@link ScriptStore} whose callers wait in Redis's queue, in FIFO order. This class
 * acquires, parks and leaves; the subclasses supply the scripts and say how a lock is stored.
 *
 * <p>A free key is not reserved for the first waiter. Instead, every script that respects the queue
 * applies the admission rule in attempt.lua.
 */
abstract sealed class QueuedLocks extends DelegatingLockStore permits FairLocks, SharedLocks {
  private static final LuaScript LEAVE = LuaScript.load("leave");

  // Argument values, as request.lua describes them.
  private static final String NO_ENTRY = "0";
  private static final String KEEP_ENTRY = "1";
  private static final String NEW_ENTRY = "2";
  private static final String PARKED = "3";

  /** The local state of a store's FIFO queues, which all its views share. */
  record Queues(
      WakeUps wakeUps,
      Scheduler scheduler,
      QueueGate fairGate,
      QueueGate permitGate,
      ParkedAttempts parked) {

    /** The caller may leave through another view than it joined through. */
    void leaveGates(LockKeys keys, String token) {
      fairGate.leave(keys, token);
      permitGate.leave(keys, token);
    }
  }

  final Queues queues;
  private final GrantScripts grants;
  private final @Nullable QueueGate gate;
  final ScriptSender scripts;

  QueuedLocks(
      LockStore store,
      ScriptSender scripts,
      Queues queues,
      GrantScripts grants,
      @Nullable QueueGate gate) {
    super(store);
    this.scripts = scripts;
    this.queues = queues;
    this.grants = grants;
    this.gate = gate;
  }

  // What differs by lock type

  abstract int maxHolders();

  /** Adds the arguments that say how much room the caller needs. */
  abstract ScriptArgs withRoom(ScriptArgs args);

  /** Returns whether the departure of one of several holders can admit a waiter. */
  abstract boolean watchesHolders();

  abstract boolean transfersAtomically(boolean fenced);

  /** See {@link ScriptStore#touch}. */
  abstract ScriptRequest touch(LockKeys keys, String token);

  void onRefused(AcquireRequest request, Reply reply) {}

  // Operations

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return Mono.defer(
        () -> {
          WakeUps.Registration attempt = register(request);
          return switch (admit(request, attempt == null ? null : attempt::wake)) {
            case SEND ->
                scripts
                    .acquire(watch(request, attempt), grants, names(request), args(request))
                    .map(reply -> onReply(request, reply));
            case REFUSE -> Mono.just(QueueGate.REFUSAL);
            case LEAVE_AND_REFUSE ->
                removeEntry(request.keys(), request.token()).thenReturn(QueueGate.REFUSAL);
          };
        });
  }

  @Override
  public Mono<Grant> park(AcquireRequest attempt) {
    return Mono.defer(
        () -> {
          if (attempt.keys().size() > 1 || !queues.parked.isAvailable()) {
            return Mono.empty();
          }
          AcquireRequest request = attempt.withTurn(new Turn(Duration.ZERO, true));
          return queues
              .parked
              .park(
                  request.keys(),
                  request.token(),
                  maxHolders(),
                  grants,
                  names(request),
                  args(request).with("entry", PARKED))
              .map(reply -> onReply(request, reply));
        });
  }

  @Override
  public final Mono<Transfer> transfer(String from, AcquireRequest next) {
    return transfersAtomically(next.fenced())
        ? transferAtomically(from, next)
        : super.transfer(from, next);
  }

  Mono<Transfer> transferAtomically(String from, AcquireRequest next) {
    return Mono.defer(
        () -> {
          Admission unused = admit(next, null);
          QueueWatch watch = watch(next, register(next));
          Mono<Transfer> call =
              scripts.transfer(
                  grants,
                  names(next),
                  args(next).with("from", from),
                  reply -> onTransferReply(next, watch, reply),
                  () -> acquire(next),
                  () -> touch(next.keys(), next.token()));
          return queues.parked.signalAfter(call, next.keys(), maxHolders(), 1);
        });
  }

  private Grant onTransferReply(AcquireRequest next, @Nullable QueueWatch watch, Reply reply) {
    if (watch != null) {
      watch.onReply(reply, false);
    }
    return onAnswer(next, reply);
  }

  private WakeUps.@Nullable Registration register(AcquireRequest request) {
    WakeUps.Registration attempt = queues.wakeUps.attempt(request.keys(), request.token());
    if (attempt != null && request.turn() != null) {
      attempt.joinsQueue();
    } else if (attempt != null) {
      attempt.bypassesQueue();
    }
    return attempt;
  }

  private Admission admit(AcquireRequest request, @Nullable Runnable wake) {
    Turn turn = request.turn();
    return gate == null || turn == null
        ? Admission.SEND
        : gate.admit(request.keys(), request.token(), turn, maxHolders(), wake);
  }

  private Grant onReply(AcquireRequest request, Reply reply) {
    if (gate != null && reply.holdsSomeKeys()) {
      gate.exempt(request.keys(), request.token());
    } else if (!reply.isGranted()) {
      onRefused(request, reply);
    }
    return onAnswer(request, reply);
  }

  private Grant onAnswer(AcquireRequest request, Reply reply) {
    if (gate != null && request.turn() != null && reply.isGranted()) {
      gate.granted(request.keys(), request.token());
      queues.parked.unpark(request.keys(), request.token());
    }
    return reply.grant(request.fenced());
  }

  private @Nullable QueueWatch watch(
      AcquireRequest request, WakeUps.@Nullable Registration attempt) {
    return attempt != null && scripts.openTracked(request.keys())
        ? new QueueWatch(
            scripts,
            queues.scheduler,
            request.keys(),
            attempt,
            request.turn() != null,
            watchesHolders())
        : null;
  }

  private String[] names(AcquireRequest request) {
    List<String> suffixes = new ArrayList<>(List.of(HOLDERS, ABOUT, QUEUE, OVERFLOW));
    if (request.turn() != null) {
      suffixes.add(KeyNames.ticket(request.token()));
    }
    if (request.fenced()) {
      suffixes.add(FENCE);
    }
    return scripts.keyNames().of(request.keys(), suffixes.toArray(String[]::new));
  }

  private ScriptArgs args(AcquireRequest request) {
    Turn turn = request.turn();
    return withRoom(ScriptStore.grantArgs(grants.acquire(), request))
        .with("waited", waited(turn))
        .with("entry", turn == null ? NO_ENTRY : turn.hasPlace() ? KEEP_ENTRY : NEW_ENTRY);
  }

  @Override
  public final Mono<Void> leave(LockKeys keys, String token) {
    return removeEntry(keys, token).doFirst(() -> queues.leaveGates(keys, token));
  }

  private Mono<Void> removeEntry(LockKeys keys, String token) {
    String[] names = scripts.keyNames().auxiliaryOf(keys, QUEUE, OVERFLOW, KeyNames.ticket(token));
    return scripts
        .isDone(LEAVE, names, ScriptStore.tokenArg(LEAVE, token))
        // Unparks after the removal is sent, so that the parked attempt has no effect.
        .mergeWith(Mono.fromRunnable(() -> queues.parked.unpark(keys, token)))
        .then();
  }

  @Override
  public final LockStore in(Mode mode) {
    return store.in(mode);
  }

  @Override
  public final void check(LockKeys keys, Duration longest, boolean fenced) {
    store.check(keys, longest, true);
  }
}
