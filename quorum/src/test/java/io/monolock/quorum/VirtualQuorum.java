// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** A quorum in virtual time, whose members a test controls. */
final class VirtualQuorum {

  static final String ALICE = "Alice-Alice-Alice-Alic";
  static final String BOB = "Bob_Bob_Bob_Bob_Bob_Bo";
  static final LockKeys A = LockKeys.of("a");
  static final LockKeys B = LockKeys.of("b");
  static final Duration TTL = Duration.ofSeconds(10);

  final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  final List<TestMember> members;

  VirtualQuorum() {
    this(3);
  }

  VirtualQuorum(int size) {
    members = Stream.generate(() -> new TestMember(time)).limit(size).toList();
    members.forEach(member -> member.memory().becomeMember().declareNew().block());
  }

  /** Creates a store whose largest TTL is {@link #TTL}. */
  QuorumLockStore store() {
    return store(TTL, builder -> builder);
  }

  QuorumLockStore store(Duration largestTtl, UnaryOperator<QuorumLockStore.Builder> settings) {
    return settings.apply(QuorumLockStore.builder(members, largestTtl).timer(time)).build();
  }

  TestMember member(int number) {
    return members.get(number - 1);
  }

  void advanceTime(Duration duration) {
    time.advanceTimeBy(duration);
  }

  /** Returns the numbers of the members that hold key {@link #A} for the token. */
  List<Integer> membersHolding(String token) {
    return numbers().filter(number -> member(number).has(A, token)).toList();
  }

  /** Returns the numbers of the members on which key {@link #A} is free. */
  List<Integer> freeMembers() {
    return numbers().filter(number -> member(number).isFree(A)).toList();
  }

  private Stream<Integer> numbers() {
    return IntStream.rangeClosed(1, members.size()).boxed();
  }

  /** The outcome of a call so far. */
  static final class Result<T> {
    final List<T> values = new ArrayList<>();
    Throwable error;
    boolean completed;

    boolean isPending() {
      return !completed && error == null;
    }

    T value() {
      if (error != null) {
        throw new AssertionError("failed", error);
      }
      assertThat(values).hasSize(1);
      return values.get(0);
    }

    StoreFailure failure() {
      assertThat(error).isInstanceOf(StoreFailure.class);
      return (StoreFailure) error;
    }
  }

  /** Subscribes and runs the tasks that are due now. */
  <T> Result<T> run(Mono<T> call) {
    Result<T> result = new Result<>();
    call.subscribe(result.values::add, e -> result.error = e, () -> result.completed = true);
    time.advanceTime();
    return result;
  }

  /** Subscribes and advances the time by one second. */
  <T> Result<T> runForOneSecond(Mono<T> call) {
    Result<T> result = run(call);
    advanceTime(Duration.ofSeconds(1));
    return result;
  }

  Result<Grant> acquire(QuorumLockStore store, String token) {
    return run(store.acquire(new AcquireRequest(A, token, "", TTL, false)));
  }

  /** Counts the key sets that have waiters plus the tokens that have calls in flight. */
  static int activeEntries(QuorumLockStore store) {
    return store.quorum.wakeUps.awaited.size()
        + (int) store.leases.leases.values().stream().filter(QuorumLease::isBusy).count();
  }

  /** Counts the releases that members have not confirmed. */
  static int unconfirmedReleases(QuorumLockStore store) {
    return store.leases.leases.values().stream()
        .flatMap(lease -> store.quorum.members.stream().map(lease::at))
        .mapToInt(MemberLease::pendingReleaseCount)
        .sum();
  }

  static boolean isGranted(Result<Grant> result) {
    return result.value() instanceof Grant.Granted;
  }

  static Optional<Duration> busy(Result<Grant> result) {
    assertThat(result.value()).isInstanceOf(Grant.Busy.class);
    return ((Grant.Busy) result.value()).remaining();
  }

  static long fencingToken(Result<Grant> result) {
    return ((Grant.Granted) result.value()).fencingToken().orElseThrow();
  }
}
