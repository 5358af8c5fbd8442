// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import java.util.Set;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;

/**
 * A store behind a link with a fixed latency. As with Redis client tracking, each attempt of a
 * waiter causes one wake-up, on the next change of the key.
 */
final class RemoteMember extends DelegatingLockStore {

  private final Duration oneWay;
  private final Scheduler timer;
  private final Set<RemoteMember> tracked;
  private final Sinks.Many<Boolean> pushes = Sinks.many().multicast().directBestEffort();

  /** All links to one server share {@code tracked}, and use a single key. */
  RemoteMember(LockStore server, Set<RemoteMember> tracked, Duration roundTrip, Scheduler timer) {
    super(server);
    this.tracked = tracked;
    this.oneWay = roundTrip.dividedBy(2);
    this.timer = timer;
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    boolean isWaiter = pushes.currentSubscriberCount() > 0;
    return remote(
        super.acquire(request)
            .doOnNext(
                grant -> {
                  pushIf(grant instanceof Grant.Granted);
                  if (isWaiter) {
                    tracked.add(this);
                  }
                }));
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return remote(super.release(request).doOnNext(this::pushIf));
  }

  @Override
  public Flux<LockKeys> wakeUps(LockKeys keys, String token) {
    return pushes
        .asFlux()
        .flatMap(any -> Mono.just(keys).delayElement(oneWay, timer))
        .mergeWith(Mono.just(keys));
  }

  private void pushIf(boolean changed) {
    if (changed) {
      tracked.forEach(link -> link.pushes.tryEmitNext(true));
      tracked.clear();
    }
  }

  private <T> Mono<T> remote(Mono<T> call) {
    return TestMember.slow(oneWay, oneWay, timer).apply(call);
  }
}
