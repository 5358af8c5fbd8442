// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.LockLostException;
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
  WRITER_JOINS_READERS("MutualExclusion: an exclusive handle overlaps a shared one"),

  /** The store admits one more permit than requested. */
  EXTRA_PERMIT("PermitLimit: more holders than permits"),
  WEIGHT_IS_IGNORED("PermitLimit: more holders than permits"),
  MEMBERS_ALWAYS_VOTE("MutualExclusion: two valid handles in an old quorum"),

  /** Some attempts force-release the current holder first. */
  HOLDER_IS_FORCE_RELEASED("MutualExclusion: two valid handles"),
  EXTENDED_IS_FREED("ValidLockIsStored: a valid lock was released"),

  /** Some fencing tokens decrease. */
  FENCING_TOKEN_DECREASES("Fencing: token does not increase"),

  /** Concurrent readers get different fencing tokens. */
  READER_TOKENS_DIFFER("Fencing: concurrent readers have different tokens"),
  EXTENDED_AFTER_RELEASE("NoExtensionAfterEnd: an ended handle is extended"),
  WRITES_ARE_LOST("AllOrNothing: granted without all keys"),

  /** A release ignores {@code holdAtLeast}. */
  HOLD_AT_LEAST_IS_IGNORED("HoldAtLeast: freed too early by RELEASE"),

  /** A successful release reports false. */
  RELEASE_REPORTS_FALSE("ReleaseResult: false although it freed the keys"),
  /** A release reports false without reaching the store. */
  RELEASE_IS_DENIED("ReleaseResult: false although the lock is held"),
  /** A release that should keep the keys frees them. */
  KEPT_KEYS_ARE_FREED("KeepResult: true although the keys were not kept"),
  /** A release that keeps the keys is sent again later. */
  KEEPING_IS_REPEATED("NoReleaseAfterDetach: the giver releases again"),
  /** Like {@link #KEEPING_IS_REPEATED}, until the receiver's keys have expired. */
  RECEIVED_LEASE_IS_SHORTENED("ValidLockIsStored: a valid lock with a supplied token"),
  /** A single attempt completes empty after a store error. */
  OUTAGE_IS_BUSY("BusyResult: a single attempt is refused"),
  ATTEMPTS_ARE_MULTIPLIED("BoundedCommands: too many attempts"),
  RELEASES_ARE_SWALLOWED("NoLeaks: a key"),

  /** The subscriber of {@code keepAlive} is not notified of a loss. */
  LOSS_IS_NOT_SIGNALLED("TimelyNotification: a loss is not signalled"),

  /** Waiters ignore the queue, so a waiting writer does not block new readers. */
  QUEUE_IS_IGNORED("CrossProcessFifoOrder: a caller is served after a later one"),

  /** A waiter that gives up keeps its queue entry. */
  QUEUE_ENTRY_LEAKS("NoLeaks: a queue entry"),

  RESULT_IS_DROPPED("BodyResult: another result"),

  /** A scope fails with a loss although its release has freed the keys. */
  LOSS_IS_INVENTED("BodyResult: a loss is reported for intact keys"),

  /** A subscriber receives no terminal signal. */
  NO_TERMINAL_SIGNAL("SingleTermination: no terminal signal"),

  /** A signal is delivered on the timer thread. */
  TIMER_SIGNALS("CallbackThreads: application code on TIMER"),

  /** A query fails with a timeout although the store replied. */
  REPLY_IS_IGNORED("NoSpuriousTimeout: timeout"),

  /** Some waiters subscribe late. */
  WAITERS_SUBSCRIBE_LATE("LocalFifoOrder: a waiter overtakes"),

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

  /** Waiters ignore the queue, so that every process gets the same share of a semaphore. */
  PROCESSES_SHARE_EQUALLY("EvenWaits: "),

  /** The store keeps waking its waiters, although nothing changes. */
  WAKE_UPS_NEVER_STOP("SemaphoreLoad: too many commands"),
  /** One of the slots is never granted. */
  SLOT_STAYS_BUSY("EveryCallIsServed: "),
  /** Refreshes wait for longer than the lock lasts. */
  REFRESHES_ARE_CROWDED_OUT("HeldLockSurvives: "),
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
      case LOSS_IS_NOT_SIGNALLED ->
          kind == Kind.KEEP_ALIVE ? source.onErrorResume(e -> Mono.never()) : source;
      case RESULT_IS_DROPPED ->
          kind == Kind.SCOPE ? source.filter(value -> !random.oneIn(4)) : source;
      case LOSS_IS_INVENTED -> kind == Kind.SCOPE ? source.concatWith(Mono.error(loss())) : source;
      case OUTAGE_IS_BUSY ->
          kind == Kind.TRY_ACQUIRE ? source.onErrorComplete(LockStoreException.class) : source;
      case NO_TERMINAL_SIGNAL -> isQuery ? source.concatWith(Mono.never()) : source;
      case TIMER_SIGNALS -> isQuery ? source.publishOn(process.timer()) : source;
      case REPLY_IS_IGNORED -> isQuery ? source.concatWith(Mono.error(timeout())) : source;
      case WAITERS_SUBSCRIBE_LATE ->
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

  private static LockLostException loss() {
    return new LockLostException(Set.of("key0"), LockLostException.Reason.TAKEN);
  }

  private static LockStoreException timeout() {
    return new LockStoreException(Set.of("key0"), Reason.TIMEOUT, true, "injected", null);
  }
}
