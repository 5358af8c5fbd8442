// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Creates and classifies the errors that the engine reports. */
public final class Failures {

  /**
   * How often an attempt or a release is repeated after {@linkplain StoreFailure#isUnknownReply
   * unknown replies}.
   */
  public static final int UNKNOWN_REPLY_REPEATS = 3;

  private Failures() {}

  /**
   * Converts a store failure into the exception that callers see.
   *
   * @param operation the verb in "could not ... [keys]"
   */
  public static LockStoreException forCaller(
      String operation, LockKeys keys, StoreFailure failure) {
    return forCaller(operation + " " + keys, keys.asSet(), failure);
  }

  /** Converts a store failure into the exception that callers see, for any description. */
  public static LockStoreException forCaller(
      String description, Set<String> keys, StoreFailure failure) {
    return new LockStoreException(
        keys,
        failure.reason(),
        failure.isTransient(),
        "could not " + description + ": " + failure.getMessage(),
        failure.getCause() == null ? failure : failure.getCause());
  }

  /** Wraps an error unless it is a {@link StoreFailure}, as the store contract requires. */
  public static StoreFailure fromStore(Throwable error) {
    return error instanceof StoreFailure failure
        ? failure
        : new StoreFailure(
            StoreProblem.Reason.UNKNOWN_OUTCOME,
            false,
            "the store failed unexpectedly: " + error,
            error);
  }

  /** Returns the failure of a command that timed out and may have taken effect. */
  public static StoreFailure timeout(Duration commandTimeout) {
    return timeout(StoreProblem.Reason.UNKNOWN_OUTCOME, commandTimeout);
  }

  public static StoreFailure timeout(StoreProblem.Reason reason, Duration commandTimeout) {
    return noReply(reason, "commandTimeout", commandTimeout, "check");
  }

  /**
   * Returns the failure of an acquisition that another time limit has ended before any reply.
   *
   * @param option the name of that limit
   */
  public static StoreFailure noReplyWithin(String option, Duration limit) {
    return noReply(StoreProblem.Reason.UNKNOWN_OUTCOME, option, limit, "raise it, or check");
  }

  private static StoreFailure noReply(
      StoreProblem.Reason reason, String option, Duration limit, String advice) {
    return new StoreFailure(
        reason,
        true,
        "the store did not respond in time (%s is %s ms); %s the server's load and the network"
            .formatted(option, limit.toMillis(), advice),
        null);
  }

  /** Returns the error of an acquisition that a time limit has ended while replicas lag. */
  public static LockStoreException replicasLag(LockKeys keys, LockStoreException timeout) {
    return new LockStoreException(
        keys.asSet(),
        StoreProblem.Reason.NOT_REPLICATED,
        true,
        "could not lock " + keys + ": the replicas did not confirm it in time; check replication",
        timeout);
  }

  public static StoreFailure expiredBeforeDelivery() {
    return new StoreFailure(
        StoreProblem.Reason.UNKNOWN_OUTCOME,
        true,
        "the lock expired before the publishOn scheduler could deliver it;"
            + " check for blocking work on that scheduler, or use a longer TTL",
        null);
  }

  public static StoreFailure partLost() {
    return new StoreFailure(
        StoreProblem.Reason.UNKNOWN_OUTCOME,
        true,
        "some keys expired or were deleted while the others were being acquired;"
            + " check the store's latency, or use a longer TTL",
        null);
  }

  public static LockerClosedException closed(LockKeys keys) {
    return new LockerClosedException(keys.asSet());
  }

  /** Returns whether the failure is transient and came without a reply from the server. */
  public static boolean isUnanswered(StoreFailure failure) {
    return failure.isTransient() && !isErrorReply(failure);
  }

  /** Returns whether the server replied with an error, as opposed to being unreachable. */
  public static boolean isErrorReply(@Nullable StoreProblem problem) {
    return problem != null && isErrorReply(problem.reason());
  }

  static boolean isErrorReply(StoreProblem.Reason reason) {
    return switch (reason) {
      case UNAVAILABLE, TIMEOUT, UNKNOWN_OUTCOME -> false;
      case SERVER_STATE, NOT_REPLICATED, NOT_DURABLE, PERMISSION, MISUSE -> true;
    };
  }
}
