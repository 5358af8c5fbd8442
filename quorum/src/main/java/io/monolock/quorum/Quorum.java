// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** The members of a quorum, and what all its calls share. */
final class Quorum {

  /** Allowance for scheduling delays, which do not shrink with the round trip. */
  private static final long JITTER_NANOS = 5_000_000;

  final List<Member> members;
  final QuorumSettings settings;
  final QuorumWakeUps wakeUps = new QuorumWakeUps(this);
  final QuorumLeases exclusive = new QuorumLeases(this, false);
  final QuorumLeases shared = new QuorumLeases(this, true);

  /** Whether an attempt has checked whether two members are the same server. */
  private volatile boolean membersChecked;

  private volatile boolean isClosed;

  Quorum(List<LockStore> stores, QuorumSettings settings) {
    this.members =
        IntStream.range(0, stores.size())
            .mapToObj(index -> new Member(stores.get(index), index + 1, settings))
            .toList();
    this.settings = settings;
  }

  boolean areMembersChecked() {
    return membersChecked;
  }

  boolean isClosed() {
    return isClosed;
  }

  /** Returns the smallest number of members that is more than half. */
  int majority() {
    return members.size() / 2 + 1;
  }

  /** Returns how long a nearby, healthy member may take: a few round trips of the majority. */
  Duration promptResponse() {
    long roundTrip =
        members.stream().mapToLong(Member::roundTrip).sorted().toArray()[majority() - 1];
    long limit = settings.memberTimeout().toNanos() / 2;
    return Duration.ofNanos(Math.min(4 * Math.min(roundTrip, limit) + JITTER_NANOS, limit));
  }

  /** Closes the members once their releases have been answered or have timed out. */
  Mono<Void> close() {
    isClosed = true;
    return Mono.when(exclusive.released(), shared.released())
        .then(Mono.whenDelayError(members.stream().map(member -> member.store.close()).toList()));
  }

  /** Returns a failure if attempts have shown that two members are the same server. */
  @Nullable StoreFailure misuse() {
    membersChecked = true;
    Map<String, Member> servers = new HashMap<>();
    for (Member member : members) {
      Member other = servers.putIfAbsent(member.server(), member);
      if (other != null) {
        String why =
            String.format(
                Locale.ROOT,
                "quorum members %d and %d are the same server; give each member an independent server",
                other.number,
                member.number);
        return new StoreFailure(Reason.MISUSE, false, why, null);
      }
    }
    return null;
  }
}
