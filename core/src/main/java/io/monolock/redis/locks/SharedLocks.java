// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static io.monolock.redis.command.KeyNames.HOLDERS;
import static io.monolock.redis.support.ScriptRequest.ReplyType.LIST;

import io.monolock.redis.command.ScriptReplies.Reply;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The view of a {@link ScriptStore} for read locks and permits.
 *
 * <p>The lock key is a string that starts with no holder's token, so exclusive locks of any client
 * find it busy until the last holder expires. The holders are in auxiliary keys that count only
 * while the lock key has that value: deleting or overwriting it ends all shares and never revives
 * one.
 */
final class SharedLocks extends QueuedLocks {

  private static final GrantScripts SHARED =
      GrantScripts.load("acquire_shared", "acquire_shared", LIST);
  private static final LuaScript REMAINING = LuaScript.load("remaining_shared");

  /** The value of the argument "permits" for a read lock. */
  private static final String UNLIMITED = "0";

  private final SharedBatches calls;
  private final int permits;
  private final int weight;

  SharedLocks(
      LockStore store,
      ScriptSender scripts,
      Queues queues,
      SharedBatches calls,
      int permits,
      int weight) {
    super(store, scripts, queues, SHARED, permits == Mode.UNLIMITED ? null : queues.permitGate());
    this.calls = calls;
    this.permits = permits;
    this.weight = weight;
  }

  private boolean isSemaphore() {
    return permits != Mode.UNLIMITED;
  }

  @Override
  int maxHolders() {
    return permits;
  }

  @Override
  boolean watchesHolders() {
    return isSemaphore();
  }

  /** Readers do not wait for each other, so there is no script that transfers a read lock. */
  @Override
  boolean transfersAtomically(boolean fenced) {
    return isSemaphore() && !fenced;
  }

  @Override
  ScriptRequest touch(LockKeys keys, String token) {
    return ScriptStore.touch(REMAINING, scripts.keyNames().of(keys, HOLDERS), token);
  }

  @Override
  ScriptArgs withRoom(ScriptArgs args) {
    return args.with("permits", isSemaphore() ? Integer.toString(permits) : UNLIMITED)
        .with("weight", weight == 1 ? null : Integer.toString(weight));
  }

  @Override
  void onRefused(AcquireRequest request, Reply reply) {
    if (isSemaphore()) {
      String full = request.keys().asList().get(reply.blockedAt());
      queues.permitGate().refused(request.keys(), request.token(), full);
    }
  }

  @Override
  public LockStore weighted(int newWeight) {
    return new SharedLocks(store, scripts, queues, calls, permits, newWeight);
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return permits == Mode.UNLIMITED
        ? calls.acquireReader(request, () -> super.acquire(request))
        : super.acquire(request);
  }

  @Override
  public Mono<Grant> park(AcquireRequest request) {
    return isSemaphore() ? super.park(request) : Mono.empty();
  }

  @Override
  Mono<Transfer> transferAtomically(String from, AcquireRequest next) {
    return throttled(next.keys(), () -> super.transferAtomically(from, next));
  }

  private <T> Mono<T> throttled(LockKeys keys, Supplier<Mono<T>> call) {
    return calls.throttled(keys, weight, call);
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return throttled(request.keys(), () -> calls.extend(request, weight));
  }

  /** Weighted holders go through the throttle one by one. */
  @Override
  public Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> extensions) {
    return weight == 1 ? calls.extendAll(extensions) : super.extendAll(extensions);
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return throttled(
        request.keys(),
        () -> calls.release(request.keys(), request.token(), permits, weight, request.keepFor()));
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return scripts
        .integer(
            REMAINING, scripts.keyNames().of(keys, HOLDERS), ScriptStore.tokenArg(REMAINING, token))
        .map(Duration::ofMillis);
  }
}
