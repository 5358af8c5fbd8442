// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.core.publisher.FluxSink.OverflowStrategy;

/**
 * Merges the wake-ups of the members into one, after a few milliseconds. A release reaches the
 * members at different times, and an attempt fails while only one of them is free. The delay is
 * random, so that waiters that are woken together do not split the vote.
 *
 * <p>The previous holder may want the keys again at once, and would then always win. A waiter is
 * therefore sometimes woken as soon as a majority may be free. Doing that more often would split
 * votes.
 *
 * <p>A wake-up can be the echo of the waiter's own rollback, and an attempt in response would cause
 * the next echo. Wake-ups are therefore ignored from the members on which the last attempt was
 * rolled back.
 */
final class QuorumWakeUps {

  private static final Logger LOG = LoggerFactory.getLogger(QuorumWakeUps.class);
  private static final Duration MIN_DELAY = Duration.ofMillis(1);
  private static final Duration MAX_DELAY = Duration.ofMillis(5);

  /** One in this many wake-ups is emitted without a delay. */
  private static final int EARLY = 8;

  private final Quorum quorum;
  final Map<LockKeys, Awaited> awaited = new ConcurrentHashMap<>();

  /**
   * Keys that have waiters.
   *
   * @param waiters the number of waiters
   * @param echoing the members whose wake-ups are ignored
   * @param arbitration decides whether attempts ask one member first
   */
  record Awaited(int waiters, Set<Member> echoing, Arbitration arbitration) {

    /** Returns null if no waiter is left. */
    @Nullable Awaited and(int more) {
      return waiters + more == 0 ? null : new Awaited(waiters + more, echoing, arbitration);
    }
  }

  QuorumWakeUps(Quorum quorum) {
    this.quorum = quorum;
  }

  Flux<LockKeys> of(LockKeys keys) {
    return Flux.create(sink -> subscribe(keys, sink), OverflowStrategy.LATEST);
  }

  /** Ignores the members on which the last attempt was rolled back, until the next attempt. */
  void ignoreFrom(LockKeys keys, Set<Member> echoing) {
    awaited.computeIfPresent(
        keys, (any, known) -> new Awaited(known.waiters, Set.copyOf(echoing), known.arbitration));
  }

  /** Returns the arbitration of these keys, or null if they have no waiters. */
  @Nullable Arbitration arbitration(LockKeys keys) {
    Awaited known = awaited.get(keys);
    return known == null ? null : known.arbitration;
  }

  private void subscribe(LockKeys keys, FluxSink<LockKeys> sink) {
    Awaited first = new Awaited(1, Set.of(), new Arbitration(quorum));
    Disposable fallback =
        awaited
            .merge(keys, first, (known, one) -> known.and(1))
            .arbitration
            .register(() -> sink.next(keys));
    Waiter waiter = new Waiter(keys, sink);
    // Omits the waiter's token. Otherwise a member that an attempt skips would stop waking it.
    Disposable all =
        Flux.fromIterable(quorum.members)
            .flatMap(member -> wakeUps(member, keys))
            .subscribe(waiter::wake, sink::error);
    sink.onDispose(
        () -> {
          all.dispose();
          fallback.dispose();
          awaited.computeIfPresent(keys, (any, known) -> known.and(-1));
        });
  }

  /** Emits the member for each of its wake-ups. */
  private static Flux<Member> wakeUps(Member member, LockKeys keys) {
    return Flux.defer(() -> member.store.wakeUps(keys, null))
        .doOnError(
            e ->
                LOG.warn(
                    "Wake-ups from quorum {} failed for {}; relying on other members and retries",
                    member,
                    keys,
                    e))
        .onErrorComplete()
        .map(any -> member);
  }

  /** One subscriber, and the members' wake-ups of the last few milliseconds. */
  private final class Waiter {

    private final LockKeys keys;
    private final FluxSink<LockKeys> sink;
    private final Set<Member> free = new HashSet<>(); // guarded by this
    private boolean isDue; // whether a wake-up is outstanding; guarded by this

    Waiter(LockKeys keys, FluxSink<LockKeys> sink) {
      this.keys = keys;
      this.sink = sink;
    }

    void wake(Member member) {
      Awaited known = awaited.get(keys);
      if (known == null || known.echoing.contains(member)) {
        return;
      }
      known.arbitration.onWakeUp(member);
      RandomGenerator random = quorum.settings.random().get();
      boolean isFirst;
      boolean isEarly;
      synchronized (this) {
        isFirst = free.isEmpty();
        if (isFirst) {
          free.addAll(known.echoing);
        }
        boolean isAgain = !free.add(member);
        isEarly = !isAgain && free.size() == quorum.majority() && random.nextInt(EARLY) == 0;
        isDue = !isEarly && (isDue || isFirst || isAgain);
      }
      if (isFirst) {
        Duration delay =
            Duration.ofNanos(random.nextLong(MIN_DELAY.toNanos(), MAX_DELAY.toNanos()));
        var unused = quorum.settings.after(delay, this::emitIfDue);
      }
      if (isEarly) {
        sink.next(keys);
      }
    }

    private void emitIfDue() {
      boolean wasDue;
      synchronized (this) {
        free.clear();
        wasDue = isDue;
        isDue = false;
      }
      if (wasDue) {
        sink.next(keys);
      }
    }
  }
}
