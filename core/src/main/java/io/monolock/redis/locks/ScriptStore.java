// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static io.monolock.redis.command.ScriptReplies.millis;
import static io.monolock.redis.command.ScriptSender.MARKER;

import io.monolock.internal.Text;
import io.monolock.redis.command.ExtensionBatches;
import io.monolock.redis.command.Inspection;
import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.command.ScriptTransport;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.redis.support.ScriptRequest.ReplyType;
import io.monolock.redis.waiting.ParkedAttempts;
import io.monolock.redis.waiting.QueueGate;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.QuorumMember;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import java.lang.invoke.MethodHandles;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * The lock operations of the Redis store, on any {@link ScriptTransport}. This class takes non-fair
 * exclusive locks; {@link FairLocks} and {@link SharedLocks} take the others.
 */
public final class ScriptStore implements LockStore {
  private static final GrantScripts GRANTS =
      GrantScripts.load("acquire", "transfer", ReplyType.INTEGER);
  private static final ExtensionBatches.Scripts EXTEND = ExtensionBatches.Scripts.load("extend");
  private static final LuaScript RELEASE = LuaScript.load("release");
  static final LuaScript REMAINING = LuaScript.load("remaining");
  private static final LuaScript SHARES = LuaScript.load("shares");
  private static final LuaScript RAISE_FENCE = LuaScript.load("raise_fence");
  private static final LuaScript INCARNATION = LuaScript.load("incarnation");

  static {
    // The first lock of another mode may be taken on an event loop, which must not read files.
    try {
      MethodHandles.lookup().ensureInitialized(FairLocks.class);
      MethodHandles.lookup().ensureInitialized(SharedLocks.class);
    } catch (IllegalAccessException e) {
      throw new LinkageError("the classes of one package cannot access each other", e);
    }
  }

  private final KeyNames keyNames;
  private final ScriptSender scripts;
  private final WakeUps wakeUps;
  private final QueuedLocks.Queues queues;
  private final Inspection inspection;
  private final ExtensionBatches extensions;
  private final SharedBatches sharedBatches;

  /**
   * Creates a store.
   *
   * @param wakeUps the listener to which the transport reports invalidations
   * @param scheduler the only source of time
   * @param parks whether waiters may park their attempts
   */
  public ScriptStore(
      ScriptTransport transport,
      WakeUps wakeUps,
      KeyNames keyNames,
      Scheduler scheduler,
      boolean parks) {
    LongSupplier nanoTime = () -> scheduler.now(TimeUnit.NANOSECONDS);
    this.keyNames = keyNames;
    this.scripts = new ScriptSender(transport, keyNames);
    this.wakeUps = wakeUps;
    ParkedAttempts parked =
        new ParkedAttempts(scripts, nanoTime, () -> parks && wakeUps.receivesPushes());
    this.queues =
        new QueuedLocks.Queues(
            wakeUps,
            scheduler,
            QueueGate.forWriters(nanoTime),
            QueueGate.forPermits(nanoTime),
            parked);
    this.inspection = new Inspection(scripts);
    this.extensions = new ExtensionBatches(scripts, scheduler, EXTEND);
    this.sharedBatches = new SharedBatches(scripts, parked, scheduler);
  }

  public Inspection inspection() {
    return inspection;
  }

  @Override
  public LockStore in(Mode mode) {
    return view(mode, this);
  }

  /** Returns the view for a mode of a store that delegates its lock operations to this one. */
  public LockStore view(Mode mode, LockStore owner) {
    if (mode.permits() > 1) {
      return new SharedLocks(owner, scripts, queues, sharedBatches, mode.permits(), 1);
    }
    return mode.fair() ? new FairLocks(owner, scripts, queues) : owner;
  }

  @Override
  public List<LockKeys> partition(LockKeys keys) {
    return keyNames.partition(keys);
  }

  @Override
  public void check(LockKeys keys, Duration longest, boolean fenced) {
    for (String key : keys.asList()) {
      String name = keyNames.name(key);
      // The suffix also matches the marker key of a store with another prefix.
      if (name.endsWith(MARKER)) {
        throw new IllegalArgumentException(
            "The key "
                + Text.escaped(name)
                + " is reserved; use one that does not end with "
                + MARKER);
      }
      if (name.length() > key.length()) {
        LockKeys unused = LockKeys.of(name);
      }
    }
    keyNames.checkSlots(keys, fenced);
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    LockKeys keys = request.keys();
    String token = request.token();
    boolean fenced = request.fenced();
    return scripts
        .acquire(
            waiter(keys, token), GRANTS, names(keys, fenced), grantArgs(GRANTS.acquire(), request))
        .map(reply -> reply.grant(fenced))
        .flatMap(
            grant ->
                grant instanceof Grant.Busy busy && busy.shared()
                    ? unlessItShares(keys, token, busy)
                    : Mono.just(grant));
  }

  /** Starts the arguments of a script that grants a lock. */
  static ScriptArgs grantArgs(LuaScript script, AcquireRequest request) {
    return script
        .args()
        .with("token", request.token())
        .with("metadata", request.metadata())
        .with("ttl", millis(request.ttl()))
        .with("fenced", request.fenced() ? "1" : null);
  }

  /** Returns the arguments of a script that takes only an owner token. */
  static String[] tokenArg(LuaScript script, String token) {
    return script.args().with("token", token).toArray();
  }

  private ScriptSender.@Nullable Listener waiter(LockKeys keys, String token) {
    WakeUps.Registration attempt = wakeUps.attempt(keys, token);
    if (attempt == null || !scripts.openTracked(keys)) {
      return null;
    }
    attempt.bypassesQueue();
    return (reply, wasTracked) -> {}; // It already listens to the lock keys.
  }

  /**
   * Fails if the token is itself one of the readers. An ACL user that may not run this check cannot
   * be a reader.
   */
  private Mono<Grant> unlessItShares(LockKeys keys, String token, Grant.Busy busy) {
    return scripts
        .isDone(SHARES, keyNames.of(keys, KeyNames.HOLDERS), tokenArg(SHARES, token))
        .onErrorReturn(
            e -> e instanceof StoreFailure failure && failure.reason() == Reason.PERMISSION, false)
        .flatMap(shares -> shares ? Mono.error(ErrorMapping.modeConflict()) : Mono.just(busy));
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return extensions.extend(request, 1);
  }

  @Override
  public Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> extensions) {
    return this.extensions.extendAll(extensions);
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    ScriptArgs args =
        RELEASE
            .args()
            .with("token", request.token())
            .with("keepFor", request.keepFor().isZero() ? null : millis(request.keepFor()));
    return scripts.isDone(RELEASE, keyNames.of(request.keys()), args.toArray());
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return scripts
        .integer(REMAINING, keyNames.of(keys), tokenArg(REMAINING, token))
        .map(Duration::ofMillis);
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    return scripts.transfer(
        GRANTS,
        names(next.keys(), next.fenced()),
        grantArgs(GRANTS.transfer(), next).with("from", from),
        reply -> reply.grant(next.fenced()),
        () -> acquire(next),
        () -> touch(REMAINING, keyNames.of(next.keys()), next.token()));
  }

  /** Returns the request that confirms a transfer, for a script that reads the remaining TTL. */
  static ScriptRequest touch(LuaScript remaining, String[] names, String token) {
    ScriptArgs args = remaining.args().with("token", token).with("touch", "1");
    return new ScriptRequest(remaining, ReplyType.INTEGER, names, args.toArray());
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return inspection.holders(key, 1).next();
  }

  @Override
  public Flux<Holder> holders(String key) {
    return inspection.holders(key, MOST_HOLDERS);
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return inspection.forceRelease(key);
  }

  @Override
  public QuorumMember becomeMember() {
    scripts.becomeMember();
    return memberOperations();
  }

  public QuorumMember memberOperations() {
    return new QuorumMember() {
      @Override
      public Mono<Boolean> raiseFence(LockKeys keys, String token, long number) {
        ScriptArgs args =
            RAISE_FENCE.args().with("token", token).with("minimum", Long.toString(number));
        return scripts.isDone(RAISE_FENCE, names(keys, true), args.toArray());
      }

      @Override
      public Mono<Void> declareNew() {
        return scripts.list(INCARNATION, keyNames.of(LockKeys.of(MARKER))).then();
      }
    };
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, @Nullable String token) {
    return wakeUps.of(keys, token, keyNames.of(keys), () -> scripts.openTracked(keys));
  }

  /** Does nothing: the transport belongs to the creator of this store. */
  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }

  private String[] names(LockKeys keys, boolean fenced) {
    return fenced ? keyNames.of(keys, KeyNames.FENCE) : keyNames.of(keys);
  }
}
