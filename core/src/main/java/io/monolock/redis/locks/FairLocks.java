// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.locks;

import static io.monolock.redis.support.ScriptRequest.ReplyType.LIST;

import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.command.ScriptSender.GrantScripts;
import io.monolock.redis.support.ScriptArgs;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The view for fair locks, which are stored, extended and released like any exclusive lock. */
final class FairLocks extends QueuedLocks {

  private static final GrantScripts FAIR = GrantScripts.load("acquire_fair", "acquire_fair", LIST);

  FairLocks(LockStore store, ScriptSender scripts, Queues queues) {
    super(store, scripts, queues, FAIR, queues.fairGate());
  }

  @Override
  int maxHolders() {
    return 1;
  }

  @Override
  ScriptArgs withRoom(ScriptArgs args) {
    return args.with("permits", "1");
  }

  @Override
  boolean watchesHolders() {
    return false;
  }

  @Override
  boolean transfersAtomically(boolean fenced) {
    return true;
  }

  @Override
  ScriptRequest touch(LockKeys keys, String token) {
    return ScriptStore.touch(ScriptStore.REMAINING, scripts.keyNames().of(keys), token);
  }

  @Override
  public Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> extensions) {
    return store.extendAll(extensions);
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    Mono<Boolean> release = store.release(request);
    return request.keepFor().isZero()
        ? queues.parked().signalAfter(release, request.keys(), 1, 1)
        : release;
  }
}
