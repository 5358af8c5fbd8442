// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.durability.GrantPolicy;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.durability.Observation.Acknowledgements;
import io.monolock.redis.durability.Observation.WaitAccess;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Confirms the grants on one connection, as the {@link GrantPolicy} of its primary demands.
 *
 * <p>A <em>check</em> is {@code INFO}, {@code WAIT} or both. It follows a batch of attempts in the
 * same write, and so costs no round trip. Replies arrive in order, so a check covers every grant
 * that arrives while the check is unanswered. A grant that no sufficient check covers, as after
 * {@code NOSCRIPT}, waits for the next.
 *
 * <p>{@code WAIT} blocks the connection, so only one is in flight and later calls are {@linkplain
 * HeldCalls held back}. A stalled replica therefore delays a grant by at most two timeouts.
 */
final class Confirmations {

  /** Receives null if a grant counts, or else a failure that is in doubt. */
  interface Listener extends Consumer<@Nullable StoreFailure> {}

  private static final CompletableFuture<?> DONE = CompletableFuture.completedFuture(null);

  private final PipelinedConnection connection;
  private final PrimaryWatch watch;

  private final AtomicBoolean isReading = new AtomicBoolean();

  // Guarded by this.
  private final List<Check> inFlight = new ArrayList<>();
  private List<Listener> uncovered = new ArrayList<>();
  private volatile boolean isWaitInFlight;

  /** Whether the server has answered the attempts before the {@code WAIT} in flight. */
  private boolean isBlockedByReplicas;

  private volatile boolean isRequested;

  Confirmations(PipelinedConnection connection, PrimaryWatch watch) {
    this.connection = connection;
    this.watch = watch;
  }

  /** Returns why no attempt may be sent now, or null. */
  @Nullable StoreFailure refusal() {
    long now = System.nanoTime();
    StoreFailure refusal = watch.policy().refusal(watch.rules(), now);
    if (refusal != null && isReadingDue(now) && !isReading.getAndSet(true)) {
      CompletableFuture<?> unused = read().done();
    }
    return refusal;
  }

  private boolean isReadingDue(long now) {
    return watch.policy().isStale(watch.rules(), now) && !isReading.get();
  }

  private PrimaryWatch.Query read() {
    PrimaryWatch.Query query = watch.readAgain(connection);
    CompletableFuture<?> unused = query.done().whenComplete((any, e) -> isReading.set(false));
    return query;
  }

  /** Adds a check to the next write, if the grant of an attempt would need it. */
  void onAttemptSent() {
    long now = System.nanoTime();
    if (needsCheck(now) || isReadingDue(now)) {
      requestCheck();
    }
  }

  private boolean needsCheck(long now) {
    GrantPolicy policy = watch.policy();
    GrantRules rules = watch.rules();
    return policy.awaitedReplicas(rules, now) > 0 || policy.checksEvictions(rules);
  }

  private void requestCheck() {
    isRequested = true;
    connection.flush();
  }

  /** Records the reply to an attempt, which shows that the server works. */
  void onAttemptAnswered() {
    if (isWaitInFlight) {
      synchronized (this) {
        if (isWaitInFlight && !isBlockedByReplicas) {
          isBlockedByReplicas = true;
          watch.onBlocked();
        }
      }
    }
  }

  /** Decides on a grant that has just arrived. */
  void confirm(Listener grant) {
    boolean isDue = isRequested || needsCheck(System.nanoTime());
    synchronized (this) {
      for (Check check : inFlight) {
        if (!check.firstReply.isDone()) {
          check.grants.add(grant);
          return;
        }
      }
    }
    if (isDue) {
      awaitNextCheck(List.of(grant));
    } else {
      grant.accept(refusalAfterGrant());
    }
  }

  private void awaitNextCheck(List<Listener> grants) {
    synchronized (this) {
      uncovered.addAll(grants);
    }
    requestCheck();
  }

  private @Nullable StoreFailure refusalAfterGrant() {
    if (connection.isClosed()) {
      // The replies may come from a former primary.
      return ErrorMapping.ofCall(new RedisException("Connection closed"));
    }
    StoreFailure refusal = watch.policy().refusal(watch.rules(), System.nanoTime());
    return refusal == null ? null : refusal.halfDone();
  }

  /** Sends the requested check. Called before each flush, on the connection's event loop. */
  void beforeFlush() {
    if (!isRequested) {
      return;
    }
    Check check;
    synchronized (this) {
      if (isWaitInFlight) {
        return;
      }
      isRequested = false;
      check = new Check(uncovered);
      uncovered = new ArrayList<>();
      isWaitInFlight = check.awaited > 0;
      if (!check.grants.isEmpty() || connection.isIdle()) {
        onAttemptAnswered(); // The reply has preceded its check.
      }
    }
    check.send();
  }

  private final class Check {

    private final GrantRules rules = watch.rules();
    private final int awaited = watch.policy().awaitedReplicas(rules, System.nanoTime());

    /** Guarded by the enclosing object, while the check is in flight. */
    private final List<Listener> grants;

    private CompletableFuture<?> firstReply = DONE;
    private boolean hasInfo;
    private Runnable resumeCalls = () -> {};

    Check(List<Listener> grants) {
      this.grants = grants;
    }

    void send() {
      PrimaryWatch.Query info = sendInfo();
      CompletableFuture<Long> wait =
          awaited == 0 ? CompletableFuture.completedFuture(0L) : sendWait();
      hasInfo = info != null;
      firstReply = info == null ? wait : info.firstReply();
      synchronized (Confirmations.this) {
        inFlight.add(this);
      }
      CompletableFuture<?> infoDone = info == null ? DONE : info.done();
      CompletableFuture<?> unused =
          infoDone
              .handle((any, error) -> Optional.ofNullable(error))
              .thenCompose(
                  infoError ->
                      wait.whenComplete(
                          (count, waitError) -> finish(infoError.orElse(null), count, waitError)));
    }

    private PrimaryWatch.@Nullable Query sendInfo() {
      if (isReadingDue(System.nanoTime()) && !isReading.getAndSet(true)) {
        return read();
      }
      return watch.policy().checksEvictions(rules) ? watch.readEvictions(connection) : null;
    }

    private CompletableFuture<Long> sendWait() {
      resumeCalls = connection.heldCalls.hold(rules.timeout());
      return connection.send(
          redis -> redis.waitForReplication(awaited, rules.timeout().toMillis()));
    }

    private void finish(
        @Nullable Throwable infoError, @Nullable Long count, @Nullable Throwable waitError) {
      synchronized (Confirmations.this) {
        inFlight.remove(this);
      }
      int received = count == null ? 0 : count.intValue();
      StoreFailure failure = infoError == null ? null : ErrorMapping.ofCall(infoError).halfDone();
      if (waitError != null) {
        failure = onWaitFailed(waitError);
      } else if (awaited > 0) {
        watch.observe(connection, new Acknowledgements(awaited, received, !grants.isEmpty()));
      }
      if (awaited > 0) {
        resume(waitError == null);
      }
      if (!grants.isEmpty()) {
        decide(failure != null ? failure : refusalAfterGrant(), received);
      }
    }

    /** Returns null if the service has turned out not to offer {@code WAIT}, and need not. */
    private @Nullable StoreFailure onWaitFailed(Throwable error) {
      WaitAccess access = PrimaryWatch.accessAfter(error);
      if (access != WaitAccess.UNKNOWN) {
        watch.observe(connection, access);
      }
      if (access == WaitAccess.MISSING && !rules.isStrict()) {
        return null;
      }
      connection.retire(); // The server may have become a replica.
      StoreFailure cause = ErrorMapping.ofCall(error);
      return new StoreFailure(
          Reason.NOT_REPLICATED,
          cause.isTransient(),
          "The lock was not granted because its replication could not be confirmed ("
              + cause.getMessage()
              + ")",
          cause);
    }

    /** The next check is sent only after the held calls, so that it covers them. */
    private void resume(boolean isAnswered) {
      resumeCalls.run();
      synchronized (Confirmations.this) {
        isWaitInFlight = false;
        if (isBlockedByReplicas) {
          isBlockedByReplicas = false;
          watch.onUnblocked(isAnswered);
        }
      }
      if (isRequested) {
        connection.flush();
      }
    }

    private void decide(@Nullable StoreFailure failure, int received) {
      GrantPolicy policy = watch.policy();
      int required = policy.requiredReplicas(rules);
      boolean askedForTooLittle =
          (policy.checksEvictions(rules) && !hasInfo)
              || (received >= awaited && received < required)
              || (awaited == 0 && policy.awaitedReplicas(rules, System.nanoTime()) > 0);
      if (failure == null && askedForTooLittle) {
        awaitNextCheck(grants);
        return;
      }
      StoreFailure outcome =
          (failure != null || received >= required) ? failure : tooFew(received, required);
      grants.forEach(grant -> grant.accept(outcome));
    }

    private StoreFailure tooFew(int received, int required) {
      return new StoreFailure(
          Reason.NOT_REPLICATED,
          true,
          "The lock was not granted: it had reached %s of %s replicas after %s ms; check replication"
              .formatted(received, required, rules.timeout().toMillis()),
          null);
    }
  }
}
