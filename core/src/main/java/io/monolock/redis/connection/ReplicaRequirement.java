// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.ErrorMapping;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.CompletionStage;
import reactor.core.publisher.Mono;

/**
 * The number of replicas that must acknowledge a grant before it is valid.
 *
 * <p>It is checked with {@code WAIT}; see {@link ReplicaAcks}. An unacknowledged grant stays in
 * Redis. The locker repeats the attempt or releases the key, as after any call with an unknown
 * outcome.
 */
public final class ReplicaRequirement {

  private static final Duration MAX_TIMEOUT = Duration.ofHours(24);

  private final int count;
  private final Duration timeout;

  /**
   * @param count the number of replicas, 1 or more
   * @param timeout how long to wait for them, 1 ms to 24 hours
   */
  public ReplicaRequirement(int count, Duration timeout) {
    if (count < 1) {
      throw new IllegalArgumentException(
          "replicas must be 1 or more, was "
              + count
              + "; leave replicas(...) out to grant locks without waiting for replication");
    }
    if (timeout.isNegative() || timeout.isZero() || timeout.compareTo(MAX_TIMEOUT) > 0) {
      throw new IllegalArgumentException(
          "timeout must be between 1 ms and 24 hours, was " + timeout);
    }
    this.count = count;
    this.timeout = Duration.ofMillis(timeout.plusNanos(999_999).toMillis());
  }

  /**
   * Sends {@code WAIT} for the earlier grants on a connection, which blocks it until enough
   * replicas have acknowledged them or the timeout elapses. The inner {@code Mono} completes or
   * fails with {@link StoreFailure}.
   */
  CompletionStage<Mono<Void>> sendWait(PipelinedConnection connection) {
    CompletionStage<Mono<Void>> outcome =
        connection
            .send(redis -> redis.waitForReplication(count, timeout.toMillis()))
            .handle(
                (acknowledged, e) -> {
                  if (e != null) {
                    // The server may have become a replica.
                    connection.retire();
                    return Mono.error(unconfirmed(e));
                  }
                  return acknowledged < count
                      ? Mono.error(tooFewReplicas(acknowledged))
                      : Mono.empty();
                });
    connection.expectSilence(timeout);
    return outcome;
  }

  /** Fails if the ACL user may not run {@code WAIT}, before any lock is granted. */
  static CompletionStage<?> checkPermission(PipelinedConnection connection) {
    return connection
        .lettuce
        .async()
        .waitForReplication(0, 0)
        .exceptionally(
            e -> {
              StoreFailure failure = ErrorMapping.ofCall(e);
              if (failure.reason() == Reason.PERMISSION) {
                throw failure;
              }
              return 0L;
            });
  }

  private StoreFailure tooFewReplicas(long acknowledged) {
    return new StoreFailure(
        Reason.NOT_REPLICATED,
        true,
        String.format(
            Locale.ROOT,
            "The lock was not granted: it had reached %d of %d replicas after %d ms; check replication",
            acknowledged,
            count,
            timeout.toMillis()),
        null);
  }

  private static StoreFailure unconfirmed(Throwable e) {
    StoreFailure failure = ErrorMapping.ofCall(e);
    return new StoreFailure(
        Reason.NOT_REPLICATED,
        failure.isTransient(),
        "The lock was not granted because its replication could not be confirmed ("
            + failure.getMessage()
            + ")",
        failure);
  }
}
