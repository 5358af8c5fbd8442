// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;
import static java.util.Comparator.comparingInt;
import static java.util.stream.Collectors.toSet;

import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.ContextView;

/**
 * Sends one call to all members at once, and completes as soon as the result is certain. Later
 * responses are still processed.
 *
 * @param <A> the response of a member
 */
final class Broadcast<A> {

  /** Decides the result from the answers and failures so far. */
  interface Rule<A, R> {

    /** Returns the result, or null while it is uncertain and a member is pending. */
    @Nullable Mono<R> result(Broadcast<A> broadcast);
  }

  /** One call per member, in member order. */
  final List<MemberCall<A>> calls = new ArrayList<>();

  private final Quorum quorum;
  private final BiFunction<Member, ContextView, MemberCall<A>> sender;

  private final List<Member> pending; // guarded by this
  private final SortedMap<Member, A> answers = // guarded by this
      new TreeMap<>(comparingInt(member -> member.number));
  private final List<StoreFailure> failures = new ArrayList<>(); // guarded by this

  /** Prepares a broadcast. The function creates the call to a member, and sends it now or later. */
  Broadcast(Quorum quorum, BiFunction<Member, ContextView, MemberCall<A>> sender) {
    this.quorum = quorum;
    this.sender = sender;
    this.pending = new ArrayList<>(quorum.members);
  }

  /** Prepares a broadcast whose requests are sent without waiting for other calls. */
  static <A> Broadcast<A> of(Quorum quorum, Function<Member, Mono<A>> request) {
    return new Broadcast<>(
        quorum,
        (member, context) -> MemberCall.begin(member, () -> request.apply(member), context).send());
  }

  /** Sends the calls on subscription. Must be subscribed only once. */
  <R> Mono<R> ask(Rule<A, R> rule) {
    return Mono.deferContextual(
        context -> {
          quorum.members.forEach(member -> calls.add(sender.apply(member, context)));
          Sinks.One<Mono<R>> result = Sinks.one();
          for (MemberCall<A> call : calls) {
            call.outcome().subscribe(null, null, () -> onOutcome(call, rule, result));
          }
          return result.asMono().flatMap(Function.identity());
        });
  }

  private <R> void onOutcome(MemberCall<A> call, Rule<A, R> rule, Sinks.One<Mono<R>> result) {
    Mono<R> decided;
    synchronized (this) {
      pending.remove(call.member);
      StoreFailure failure = call.failure();
      A answer = call.answer();
      if (failure != null) {
        failures.add(failure);
      } else if (answer != null) {
        answers.put(call.member, answer);
      }
      decided = rule.result(this);
    }
    if (decided != null) {
      result.tryEmitValue(decided);
    }
  }

  /** Returns the number of members that have neither answered nor failed. */
  synchronized int pending() {
    return pending.size();
  }

  /** Returns the call to the first member that is up, unless that member has answered. */
  synchronized @Nullable MemberCall<A> pendingFirst() {
    return pending.stream()
        .filter(Member::isUp)
        .findFirst()
        .filter(member -> answers.headMap(member).isEmpty())
        .map(member -> calls.get(member.number - 1))
        .orElse(null);
  }

  /** Completes when the calls that are not sent yet have an outcome, if their members are up. */
  Mono<Void> queuedCalls() {
    return Mono.when(
        calls.stream()
            .filter(call -> call.member.isUp() && !call.isSent())
            .map(MemberCall::outcome)
            .toList());
  }

  /** Returns the number of pending members that are up and usually answer within this time. */
  synchronized int expected(long patience) {
    return (int) pending.stream().filter(member -> member.answersWithin(patience)).count();
  }

  /** Returns the answers so far, in member order. */
  synchronized Map<Member, A> answers() {
    return new TreeMap<>(answers);
  }

  synchronized List<StoreFailure> failures() {
    return new ArrayList<>(failures);
  }

  synchronized int count(Predicate<? super A> which) {
    return (int) answers.values().stream().filter(which).count();
  }

  /** Emits the positive answers of a majority, or an empty list if a majority is negative. */
  Mono<List<A>> majority(Predicate<? super A> isPositive, Reason inDoubt) {
    return ask(
        any -> {
          List<A> positive =
              answers.values().stream().filter(isPositive).limit(quorum.majority()).toList();
          if (positive.size() == quorum.majority()) {
            return Mono.just(positive);
          }
          if (answers.size() - positive.size() >= quorum.majority()) {
            return Mono.just(List.of());
          }
          return pending.isEmpty() ? Mono.error(failure(inDoubt)) : null;
        });
  }

  /** Waits for every member, and fails unless a majority has answered. */
  Mono<Map<Member, A>> all(Reason inDoubt) {
    return ask(
        any -> {
          if (!pending.isEmpty()) {
            return null;
          }
          return answers.size() >= quorum.majority()
              ? Mono.just(answers())
              : Mono.error(failure(inDoubt));
        });
  }

  /** Emits whether a majority answers true. */
  Mono<Boolean> isTrue() {
    return majority(Boolean.TRUE::equals, UNKNOWN_OUTCOME).map(positive -> !positive.isEmpty());
  }

  /**
   * Returns the failure for a call that no majority has answered.
   *
   * @param inDoubt the reason if the call may have taken effect on a member that failed
   */
  StoreFailure failure(Reason inDoubt) {
    return failure(failures(), describeAnswers(), inDoubt);
  }

  /** Describes how many members answered. */
  String describeAnswers() {
    return answers().size() + " of " + quorum.members.size() + " members answered";
  }

  /**
   * Combines the failures of the members.
   *
   * @param failures in the order of their occurrence
   * @param available describes how many members answered, or may vote
   */
  StoreFailure failure(List<StoreFailure> failures, String available, Reason inDoubt) {
    List<StoreFailure> permanent = failures.stream().filter(one -> !one.isTransient()).toList();
    if (permanent.size() >= quorum.majority()) {
      String why =
          String.format(
              Locale.ROOT,
              "%d of %d members rejected the call",
              permanent.size(),
              quorum.members.size());
      return failure(permanent.get(0).reason(), false, why, permanent);
    }
    Set<Reason> reasons = failures.stream().map(StoreFailure::reason).collect(toSet());
    Reason common = reasons.size() == 1 ? failures.get(0).reason() : Reason.UNAVAILABLE;
    boolean isInDoubt = failures.stream().anyMatch(StoreFailure::isInDoubt);
    String why = String.format(Locale.ROOT, "only %s, %d are needed", available, quorum.majority());
    List<StoreFailure> withheld =
        failures.stream().filter(one -> one.reason().withholdsGrants()).toList();
    int others = failures.size() - withheld.size();
    if (!withheld.isEmpty() && quorum.members.size() - others >= quorum.majority()) {
      // A majority works, so this is no outage.
      StoreFailure whole = failure(withheld.get(0).reason(), true, why, withheld);
      return isInDoubt ? whole.halfDone() : whole;
    }
    return failure(isInDoubt ? inDoubt : common, true, why, failures);
  }

  private static StoreFailure failure(
      Reason reason, boolean isTransient, String why, List<StoreFailure> causes) {
    StoreFailure first = causes.get(0);
    StoreFailure whole =
        new StoreFailure(reason, isTransient, why + ": " + first.getMessage(), first);
    if (!isTransient && first.isInDoubt()) {
      whole = whole.halfDone();
    }
    causes.stream().skip(1).forEach(whole::addSuppressed);
    return whole;
  }
}
