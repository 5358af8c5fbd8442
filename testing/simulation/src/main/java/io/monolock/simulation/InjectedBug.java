// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockStoreException;
import io.monolock.simulation.check.Call.Kind;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.Set;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A bug that is injected around the library to verify that an invariant detects it. {@link
 * BuggyStore} implements the bugs in stores, and this class those in signals. The names of the
 * constants are the values of {@code --plant}.
 */
enum InjectedBug {
  NONE("-"),
  BUSY_IS_GRANTED("MutualExclusion: two valid handles"),

  /** A caller is granted keys that readers or permit holders still hold. */
  SHARERS_LET_IN("MutualExclusion: an exclusive handle overlaps a shared one"),

  /** The store admits one more permit than requested. */
  ONE_TOO_MANY("PermitLimit: more holders than permits"),
  WEIGHT_IS_IGNORED("PermitLimit: more holders than permits"),
  MEMBERS_ALWAYS_VOTE("MutualExclusion: two valid handles in an old quorum"),

  /** Some attempts force-release the current holder first. */
  HOLDER_IS_ROBBED("MutualExclusion: two valid handles"),
  EXTENDED_IS_FREED("ValidLockIsStored: a valid lock was released"),

  /** Some fencing tokens decrease. */
  NUMBERS_FALL("Fencing: token does not increase"),

  /** Concurrent readers get different fencing tokens. */
  SHARERS_ARE_NUMBERED("Fencing: concurrent readers have different tokens"),
  EXTENDED_AFTER_RELEASE("NoExtensionAfterEnd: an ended handle is extended"),
  WRITES_ARE_LOST("AllOrNothing: granted without all keys"),

  /** A release ignores {@code holdAtLeast}. */
  KEPT_IS_FREED("HoldAtLeast: freed too early by RELEASE"),

  /** A successful release reports false. */
  RELEASED_IS_DENIED("ReleaseResult: false although it freed the keys"),
  ATTEMPTS_ARE_MULTIPLIED("BoundedCommands: too many attempts"),
  RELEASES_ARE_SWALLOWED("NoLeaks: a key"),

  /** The subscriber of {@code keepAlive} is not notified of a loss. */
  LOSS_IS_KEPT_SECRET("TimelyNotification: a loss is not signalled"),

  /** Waiters ignore the queue, so a waiting writer does not block new readers. */
  DOOR_LEFT_OPEN("CrossProcessFifoOrder: a caller is served after a later one"),

  /** A waiter that gives up keeps its queue entry. */
  FORGOTTEN_PLACE("NoLeaks: a queue entry"),

  RESULT_IS_DROPPED("BodyResult: another result"),

  /** A subscriber receives no terminal signal. */
  END_IS_KEPT_SECRET("SingleTermination: no terminal signal"),

  /** A signal is delivered on the timer thread. */
  TIMER_SIGNALS("CallbackThreads: application code on TIMER"),

  /** A query fails with a timeout although the store replied. */
  ANSWER_IS_IGNORED("NoSpuriousTimeout: timeout"),

  /** Some waiters subscribe late. */
  WAITERS_COME_LATE("LocalFifoOrder: a waiter overtakes"),

  /** Some waiters sleep instead of making an attempt. */
  WAITERS_SLEEP("NoIdleWaiter: "),

  /** Like {@link #WAITERS_SLEEP}, while other callers acquire the keys. */
  WAITERS_STARVE("Starvation: the oldest waiter"),

  /** The store sends no wake-ups. */
  WAKE_UPS_ARE_LOST("IdleCapacity: "),

  /** Each attempt is delayed before it is sent. */
  ATTEMPTS_ARE_SLOW("Throughput: "),

  /** Like {@link #ATTEMPTS_ARE_SLOW}, under a light load that is interrupted once. */
  RECOVERY_IS_SLOW("BacklogClears: "),

  /** Waiters ignore the queue, so that the nearest process keeps winning. */
  NEAREST_WINS("InstanceStarvation: a process is overtaken for a fair lock"),

  /** The store keeps waking its waiters, although nothing changes. */
  WAKE_UPS_NEVER_STOP("SemaphoreLoad: too many commands"),
  /** One of the slots is never granted. */
  SLOT_STAYS_BUSY("EveryCallIsServed: "),
  OVERDUE_THROWS("Thrown: IllegalStateException");

  static final Duration SHORT = Duration.ofMillis(50);

  private final String signature;

  InjectedBug(String signature) {
    this.signature = signature;
  }

  /**
   * Returns the prefix of the expected violation signature. It starts with the invariant's name.
   */
  String signature() {
    return signature;
  }

  /** Applies this bug to the signals of a call. */
  <T> Flux<T> signals(Kind kind, Flux<T> source, SeededRandom random, SimulatedProcess process) {
    boolean isQuery = kind == Kind.INSPECT || kind == Kind.TTL;
    return switch (this) {
      case LOSS_IS_KEPT_SECRET ->
          kind == Kind.KEEP_ALIVE ? source.onErrorResume(e -> Mono.never()) : source;
      case RESULT_IS_DROPPED ->
          kind == Kind.SCOPE ? source.filter(value -> !random.oneIn(4)) : source;
      case END_IS_KEPT_SECRET -> isQuery ? source.concatWith(Mono.never()) : source;
      case TIMER_SIGNALS -> isQuery ? source.publishOn(process.timer()) : source;
      case ANSWER_IS_IGNORED -> isQuery ? source.concatWith(Mono.error(timeout())) : source;
      case WAITERS_COME_LATE ->
          kind == Kind.ACQUIRE && random.oneIn(3)
              ? source.delaySubscription(SHORT, process.publishOn())
              : source;
      case WAITERS_SLEEP, WAITERS_STARVE ->
          kind == Kind.ACQUIRE && random.oneIn(10)
              ? source.delaySubscription(Duration.ofSeconds(9), process.publishOn())
              : source;
      default -> source;
    };
  }

  private static LockStoreException timeout() {
    return new LockStoreException(Set.of("key0"), Reason.TIMEOUT, true, "injected", null);
  }
}
