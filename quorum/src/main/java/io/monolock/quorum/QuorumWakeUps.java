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
 * Merges the wake-ups of the members. They are passed on as one, after a few milliseconds: a
 * release reaches the members one after the other, and an attempt made when only the first one is
 * free fails. The delay is random, so that waiters woken together do not take the members from each
 * other.
 *
 * <p>But who has released the keys may want them again at once, and would always come first. So now
 * and then a waiter is told as soon as a majority may be free; more often, they would take the
 * members from each other.
 *
 * <p>A wake-up may be an echo of the waiter's own attempt, which took the keys at a member, got no
 * majority and released them. Trying again for an echo would cause the next one. So the wake-ups of
 * the members at which the last attempt did that are ignored.
 */
final class QuorumWakeUps {

  private static final Logger LOG = LoggerFactory.getLogger(QuorumWakeUps.class);
  private static final Duration SHORTEST = Duration.ofMillis(1);
  private static final Duration LONGEST = Duration.ofMillis(5);

  /** One of so many wake-ups is passed on without a delay. */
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

    /** Null when no waiter is left. */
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

  /**
   * Ignores these members until the next attempt: the last one has taken the keys there and
   * released them.
   */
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
    Sleeper waiter = new Sleeper(keys, sink);
    // Without the waiter's token, or a member that an attempt skips would stop waking it.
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

  /** The member, each time it wakes. */
  private static Flux<Member> wakeUps(Member member, LockKeys keys) {
    return Flux.defer(() -> member.store.wakeUps(keys))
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

  /** A waiter, and what has woken it within the last few milliseconds. */
  private final class Sleeper {

    private final LockKeys keys;
    private final FluxSink<LockKeys> sink;
    private final Set<Member> free = new HashSet<>(); // that may be, guarded by this
    private boolean isDue; // what it was not told yet, guarded by this

    Sleeper(LockKeys keys, FluxSink<LockKeys> sink) {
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
        Duration delay = Duration.ofNanos(random.nextLong(SHORTEST.toNanos(), LONGEST.toNanos()));
        var unused = quorum.settings.after(delay, this::tell);
      }
      if (isEarly) {
        sink.next(keys);
      }
    }

    private void tell() {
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
