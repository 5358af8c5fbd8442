// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.TIMEOUT;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static java.util.stream.Collectors.groupingBy;

import io.monolock.internal.adapter.JobKeys;
import io.monolock.store.Holder;
import io.monolock.store.LockInfo;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreHealth;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The read-only views of a quorum for monitoring: holders, listings, health and warnings. */
final class QuorumInspection {

  private static final StoreHealth UNKNOWN = new StoreHealth("member", Optional.empty());
  private static final int CONCURRENT_CHECKS = 16;

  private final Quorum quorum;

  QuorumInspection(Quorum quorum) {
    this.quorum = quorum;
  }

  /** Waits for more than a majority if it disagrees, because a member can have a stale holder. */
  Mono<Holder> inspect(String key) {
    return Broadcast.of(quorum, member -> member.store.inspect(key).singleOptional())
        .ask(
            key.endsWith(JobKeys.RECORD)
                ? this::latestValue
                : key.endsWith(JobKeys.PAUSE) ? this::agreedValue : this::majorityHolder);
  }

  /**
   * Any majority has a member with the last successful write, whose version makes it the greatest
   * text.
   */
  private @Nullable Mono<Holder> latestValue(Broadcast<Optional<Holder>> broadcast) {
    if (broadcast.answers().size() < quorum.majority()) {
      return broadcast.pending() > 0 ? null : Mono.error(broadcast.failure(TIMEOUT));
    }
    return latestOf(broadcast.answers().values());
  }

  /** A majority with the same value shows that a later write on the other members has failed. */
  private @Nullable Mono<Holder> agreedValue(Broadcast<Optional<Holder>> broadcast) {
    for (List<Optional<Holder>> agreeing :
        broadcast.answers().values().stream()
            .collect(groupingBy(answer -> answer.flatMap(Holder::metadata)))
            .values()) {
      if (agreeing.size() >= quorum.majority()) {
        return latestOf(agreeing);
      }
    }
    return broadcast.expected(Long.MAX_VALUE) > 0 ? null : latestValue(broadcast);
  }

  private static Mono<Holder> latestOf(Collection<Optional<Holder>> answers) {
    return Mono.justOrEmpty(
        answers.stream()
            .flatMap(Optional::stream)
            .max(
                Comparator.comparing((Holder value) -> value.metadata().orElse(""))
                    .thenComparing(Holder::remaining, MemberGrant.NEVER_LAST.reversed())));
  }

  private @Nullable Mono<Holder> majorityHolder(Broadcast<Optional<Holder>> broadcast) {
    if (broadcast.count(Optional::isEmpty) >= quorum.majority()) {
      return Mono.empty();
    }
    List<Holder> holders = broadcast.answers().values().stream().flatMap(Optional::stream).toList();
    if (holders.size() < quorum.majority()) {
      return broadcast.pending() > 0 ? null : Mono.error(broadcast.failure(TIMEOUT));
    }
    List<Holder> agreeing =
        Collections.max(
            holders.stream().collect(groupingBy(Holder::metadata)).values(),
            Comparator.comparingInt(List::size));
    if (agreeing.size() < quorum.majority() && broadcast.expected(Long.MAX_VALUE) > 0) {
      return null;
    }
    return Mono.just(
        Collections.min(agreeing, Comparator.comparing(Holder::remaining, MemberGrant.NEVER_LAST)));
  }

  /** Any two majorities overlap, so the scans of one majority find every held lock. */
  Flux<LockInfo> list(String prefix) {
    // Assembled now, so that the members reject an invalid prefix at the call.
    List<Flux<LockInfo>> scans =
        quorum.members.stream().map(member -> member.store.list(prefix)).toList();
    return Mono.defer(this::responsiveMembersFirst)
        .flatMapMany(
            members ->
                scan(
                    members.stream().map(member -> scans.get(member.number - 1)).toList(),
                    quorum.majority()))
        .distinct(LockInfo::key)
        .flatMapSequential(this::confirm, CONCURRENT_CHECKS);
  }

  Mono<LockInfo> describe(String key) {
    return Broadcast.of(quorum, member -> member.store.describe(key).singleOptional())
        .majority(Optional::isPresent, TIMEOUT)
        .flatMap(locks -> locks.isEmpty() ? Mono.empty() : confirm(locks.get(0).orElseThrow()));
  }

  private Mono<List<Member>> responsiveMembersFirst() {
    return Broadcast.of(quorum, member -> member.store.health().thenReturn(member))
        .majority(any -> true, UNAVAILABLE)
        .map(
            responsive ->
                Stream.concat(responsive.stream(), quorum.members.stream()).distinct().toList());
  }

  /** Runs scans in sequence until the needed number has completed, or no longer can. */
  private static Flux<LockInfo> scan(List<Flux<LockInfo>> scans, int needed) {
    if (needed == 0) {
      return Flux.empty();
    }
    List<Flux<LockInfo>> rest = scans.subList(1, scans.size());
    AtomicBoolean completed = new AtomicBoolean();
    return scans
        .get(0)
        .doOnComplete(() -> completed.set(true))
        .onErrorComplete(e -> rest.size() >= needed)
        .concatWith(Flux.defer(() -> scan(rest, completed.get() ? needed - 1 : needed)));
  }

  /**
   * Drops a key that is free on a majority. If that cannot be decided, the key may be held and is
   * kept.
   */
  private Mono<LockInfo> confirm(LockInfo scanned) {
    boolean isShared = scanned.mode() == LockInfo.HoldMode.SHARED;
    return inspect(scanned.key())
        .map(
            holder ->
                copy(
                    scanned,
                    holder.remaining(),
                    isShared ? scanned.holders() : List.of(asListed(holder, scanned))))
        .onErrorReturn(StoreFailure.class, copy(scanned, scanned.remaining(), scanned.holders()));
  }

  /** A member withholds metadata that may be application data, so the quorum must not add it. */
  private static Holder asListed(Holder holder, LockInfo scanned) {
    return scanned.holders().stream().anyMatch(listed -> listed.metadata().isPresent())
        ? holder
        : new Holder(holder.key(), Optional.empty(), holder.remaining(), holder.isLock());
  }

  /** Omits the queue length, because waiters of a quorum are not queued on its members. */
  private static LockInfo copy(LockInfo lock, Optional<Duration> remaining, List<Holder> holders) {
    return new LockInfo(lock.key(), lock.mode(), remaining, holders, OptionalInt.empty());
  }

  Mono<StoreHealth> health() {
    return Broadcast.of(quorum, member -> member.store.health().defaultIfEmpty(UNKNOWN))
        .majority(any -> true, UNAVAILABLE)
        .flatMapIterable(members -> members)
        .flatMap(member -> Mono.justOrEmpty(member.wakeUps()))
        .reduce(Boolean::logicalOr)
        .singleOptional()
        .map(anyWakes -> new StoreHealth("quorum", anyWakes));
  }

  /** Emits each warning at once, because a health check may not outlast a silent member. */
  Flux<String> warnings() {
    Broadcast<List<String>> broadcast =
        Broadcast.of(quorum, member -> warningsOf(member).collectList());
    Flux<String> answers =
        Flux.fromIterable(broadcast.calls)
            .flatMap(call -> call.outcome().then(Mono.defer(() -> Mono.justOrEmpty(call.answer()))))
            .flatMapIterable(warnings -> warnings);
    // Subscribing to the first source creates the calls.
    return Flux.mergeDelayError(1, broadcast.all(UNAVAILABLE).then(Mono.<String>empty()), answers)
        .startWith(tooFewVoters());
  }

  private List<String> tooFewVoters() {
    long voters = quorum.members.stream().filter(member -> !member.hasLostData()).count();
    return voters >= quorum.majority()
        ? List.of()
        : List.of(
            String.format(
                Locale.ROOT,
                "%d of %d members may vote, because the others are new or may have lost data; wait for"
                    + " largestTtl, or call declareNew() once for a new quorum",
                voters,
                quorum.members.size()));
  }

  private static Flux<String> warningsOf(Member member) {
    return member.store.warnings().map(warning -> "Quorum " + member + ": " + warning);
  }

  Flux<StoreEvent> events() {
    Set<Member> open = new CopyOnWriteArraySet<>(quorum.members);
    return Flux.merge(quorum.members.stream().map(member -> eventsOf(member, open)).toList());
  }

  private Flux<StoreEvent> eventsOf(Member member, Set<Member> open) {
    return member
        .store
        .events()
        .filter(
            event ->
                !(event instanceof StoreEvent.ShutDown)
                    || (open.remove(member) && open.size() < quorum.majority()));
  }
}
