// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;
import static java.util.Comparator.comparingInt;
import static java.util.stream.Collectors.toSet;

import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.List;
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
 * One call to all members at once. It ends as soon as the result is certain; the answers that are
 * missing then are still received.
 *
 * @param <A> what a member answers
 */
final class Broadcast<A> {

  /** Decides the result from the answers and failures so far. */
  interface Rule<A, R> {

    /** The result, or null if it is not certain yet; it must be once no member is pending. */
    @Nullable Mono<R> result(Broadcast<A> broadcast);
  }

  /** One for each member, in their order. */
  final List<MemberCall<A>> calls = new ArrayList<>();

  private final Quorum quorum;
  private final BiFunction<Member, ContextView, MemberCall<A>> way;

  private final List<Member> pending; // guarded by this
  private final SortedMap<Member, A> answers = // guarded by this
      new TreeMap<>(comparingInt(member -> member.number));
  private final List<StoreFailure> failures = new ArrayList<>(); // guarded by this

  /** Not begun yet; the function makes the call to a member, and sends it now or later. */
  Broadcast(Quorum quorum, BiFunction<Member, ContextView, MemberCall<A>> way) {
    this.quorum = quorum;
    this.way = way;
    this.pending = new ArrayList<>(quorum.members);
  }

  /** Not begun yet; each request is sent at once. */
  static <A> Broadcast<A> of(Quorum quorum, Function<Member, Mono<A>> request) {
    return new Broadcast<>(
        quorum,
        (member, context) -> MemberCall.begin(member, () -> request.apply(member), context).send());
  }

  /** Makes the calls upon the subscription, of which there must be only one. */
  <R> Mono<R> ask(Rule<A, R> rule) {
    return Mono.deferContextual(
        context -> {
          quorum.members.forEach(member -> calls.add(way.apply(member, context)));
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

  /** How many members have neither answered nor failed yet. */
  synchronized int pending() {
    return pending.size();
  }

  /** How many of them mostly answer within this time, and were not down before. */
  synchronized int expected(long patience) {
    return (int) pending.stream().filter(member -> member.answersWithin(patience)).count();
  }

  /** The answers so far, in the order of the members. */
  synchronized Map<Member, A> answers() {
    return new TreeMap<>(answers);
  }

  synchronized List<StoreFailure> failures() {
    return new ArrayList<>(failures);
  }

  synchronized int count(Predicate<? super A> which) {
    return (int) answers.values().stream().filter(which).count();
  }

  /** The answers of a majority that says yes; none, once no majority can. */
  Mono<List<A>> majority(Predicate<? super A> isYes, Reason inDoubt) {
    return ask(
        any -> {
          List<A> yes = answers.values().stream().filter(isYes).limit(quorum.majority()).toList();
          if (yes.size() == quorum.majority()) {
            return Mono.just(yes);
          }
          if (answers.size() - yes.size() >= quorum.majority()) {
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

  /** Whether a majority answers true. */
  Mono<Boolean> isTrue() {
    return majority(Boolean.TRUE::equals, UNKNOWN_OUTCOME).map(yes -> !yes.isEmpty());
  }

  /**
   * The failure when no majority has answered.
   *
   * @param inDoubt the reason if the call may have taken effect at a member that failed
   */
  StoreFailure failure(Reason inDoubt) {
    return failure(failures(), answersInWords(), inDoubt);
  }

  /** How many members answered, as text. */
  String answersInWords() {
    return answers().size() + " of " + quorum.members.size() + " members answered";
  }

  /**
   * The failure when there is no majority, made of those of the members.
   *
   * @param failures in the order in which they came
   * @param available how many of how many members answered, or may vote, as text
   */
  StoreFailure failure(List<StoreFailure> failures, String available, Reason inDoubt) {
    List<StoreFailure> lasting = failures.stream().filter(one -> !one.isTransient()).toList();
    if (lasting.size() >= quorum.majority()) {
      String why =
          "%d of %d members rejected the call".formatted(lasting.size(), quorum.members.size());
      return failure(lasting.get(0).reason(), false, why, lasting);
    }
    Set<Reason> reasons = failures.stream().map(StoreFailure::reason).collect(toSet());
    Reason common = reasons.size() == 1 ? failures.get(0).reason() : Reason.UNAVAILABLE;
    boolean isInDoubt = failures.stream().anyMatch(StoreFailure::isInDoubt);
    String why = "only %s, %d are needed".formatted(available, quorum.majority());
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
