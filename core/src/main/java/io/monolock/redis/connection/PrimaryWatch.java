// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.monolock.redis.durability.GrantPolicy;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.durability.Observation;
import io.monolock.redis.durability.Observation.Evictions;
import io.monolock.redis.durability.Observation.Failover;
import io.monolock.redis.durability.Observation.Verdict;
import io.monolock.redis.durability.Observation.WaitAccess;
import io.monolock.redis.durability.Reading;
import io.monolock.redis.durability.Reading.Source;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the state of the primary behind a {@link RedisNode}, and keeps its {@link GrantPolicy}.
 *
 * <p>Each new connection takes a reading before its first call, so no grant comes from a server
 * that the policy has not seen. Later readings travel with attempts, or are polled on the main
 * connection. They use {@code INFO}, because most managed services disable {@code CONFIG}, and some
 * refuse {@code INFO} in scripts.
 */
final class PrimaryWatch {

  /**
   * A query in flight.
   *
   * @param firstReply completes when its first command has been answered
   * @param done completes when the policy has its result, and fails if the server is unavailable
   */
  record Query(CompletableFuture<?> firstReply, CompletableFuture<?> done) {}

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryWatch.class);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** As for a keepalive, which a polled connection does not send. */
  private static final Duration MAX_SILENCE = Duration.ofSeconds(10);

  /** Longer than a nearby replica takes, and shorter than any practical time limit of a caller. */
  private static final long LAGGING_AFTER = Duration.ofMillis(20).toNanos();

  /** Redis checks the timeouts of blocked clients ten times a second, and the reply must travel. */
  private static final long WAIT_OVERRUN = Duration.ofMillis(250).toNanos();

  private final ConnectionFactory factory;
  private final Supplier<GrantRules> rules;
  private final Supplier<@Nullable PipelinedConnection> main;
  private final Runnable onReplicas;
  private final AtomicInteger blockedConnections = new AtomicInteger();
  private final AtomicBoolean isPolling = new AtomicBoolean();
  private final AtomicBoolean isAskingForVerdict = new AtomicBoolean();

  private volatile GrantPolicy policy = new GrantPolicy(System.nanoTime()); // written under this
  private @Nullable String warning; // guarded by this
  private volatile long blockedSince;
  private volatile long laggingUntil = System.nanoTime();
  private volatile Future<?> pollTimer = completedFuture(null);

  private volatile Future<?> poll = completedFuture(null);

  /**
   * @param main returns the main connection, if it is open
   * @param onReplicas runs after each reading that makes grants wait for replicas
   */
  PrimaryWatch(
      ConnectionFactory factory,
      Supplier<GrantRules> rules,
      Supplier<@Nullable PipelinedConnection> main,
      Runnable onReplicas) {
    this.factory = factory;
    this.rules = rules;
    this.main = main;
    this.onReplicas = onReplicas;
  }

  GrantPolicy policy() {
    return policy;
  }

  GrantRules rules() {
    return rules.get();
  }

  boolean awaitsReplicas() {
    return policy.awaitedReplicas(rules(), System.nanoTime()) > 0;
  }

  /** Records that a connection waits only for replicas. */
  void onBlocked() {
    if (blockedConnections.get() == 0) {
      blockedSince = System.nanoTime();
    }
    blockedConnections.incrementAndGet();
  }

  void onUnblocked(boolean isAnswered) {
    long now = System.nanoTime();
    if (isAnswered && now - blockedSince > LAGGING_AFTER) {
      laggingUntil = now + Math.min(now - blockedSince, rules().timeout().toNanos()) + WAIT_OVERRUN;
    }
    blockedSince = now;
    blockedConnections.decrementAndGet();
  }

  /** Returns whether a {@code WAIT} is slow, or has just been. */
  boolean areReplicasLagging() {
    long now = System.nanoTime();
    return now - laggingUntil < 0 || isBlockedForLong(now);
  }

  /** A {@code WAIT} that outlasts its own timeout shows a problem of the primary. */
  private boolean isBlockedForLong(long now) {
    long blockedFor = now - blockedSince;
    return blockedConnections.get() > 0
        && blockedFor > LAGGING_AFTER
        && blockedFor < rules().timeout().toNanos() + WAIT_OVERRUN;
  }

  boolean isPollUnanswered() {
    return !poll.isDone();
  }

  /** Takes a reading with the best command that the server accepts. */
  Query read(PipelinedConnection connection) {
    CompletableFuture<Reading> info =
        connection
            .send(redis -> redis.info())
            .handle(
                (text, e) ->
                    e == null
                        ? Reading.ofInfo(addressOf(connection), String.valueOf(text))
                        : Reading.refused(addressOf(connection), sourceAfter(e)));
    return new Query(
        info,
        info.thenCompose(
                reading ->
                    reading.source() == Source.INFO
                        ? completedFuture(reading)
                        : readRole(connection, reading.source()))
            .thenCompose(reading -> onReading(connection, reading)));
  }

  /** Takes a reading without repeating a denied {@code INFO}, which would fill the ACL log. */
  Query readAgain(PipelinedConnection connection) {
    if (policy.reading().source() != Source.ROLE) {
      return read(connection);
    }
    CompletableFuture<Reading> role = readRole(connection, Source.HIDDEN);
    return new Query(role, role.thenCompose(reading -> onReading(connection, reading)));
  }

  /** Asks only for the evictions, which costs the server a fraction of a reading. */
  Query readEvictions(PipelinedConnection connection) {
    CompletableFuture<String> stats = connection.send(redis -> redis.info("stats"));
    return new Query(
        stats,
        stats
            .thenAccept(text -> observe(connection, Evictions.of(String.valueOf(text))))
            .exceptionallyCompose(e -> read(connection).done().thenAccept(any -> {})));
  }

  private CompletableFuture<Reading> readRole(PipelinedConnection connection, Source ifRefused) {
    return connection
        .send(redis -> redis.role())
        .handle(
            (role, e) -> {
              if (e == null) {
                return Reading.ofRole(addressOf(connection), role);
              }
              failUnlessRefusal(e);
              return Reading.refused(addressOf(connection), ifRefused);
            });
  }

  private CompletionStage<?> onReading(PipelinedConnection connection, Reading reading) {
    if (reading.source() != Source.DENIED) {
      return apply(connection, reading);
    }
    return factory
        .impliesReplicas(connection)
        .thenApply(implies -> implies ? Source.DENIED_WITH_REPLICAS : Source.DENIED)
        .thenCompose(source -> apply(connection, Reading.refused(reading.address(), source)));
  }

  private CompletableFuture<Void> apply(PipelinedConnection connection, Reading reading) {
    observe(connection, reading);
    startPollingIfNeeded();
    if (policy.needsVerdict(rules(), System.nanoTime()) && !isAskingForVerdict.getAndSet(true)) {
      CompletionStage<?> unused =
          factory
              .verdictOn(connection)
              .exceptionally(e -> Verdict.DOUBTED)
              .thenAccept(verdict -> observe(connection, verdict))
              .whenComplete((any, e) -> isAskingForVerdict.set(false));
    }
    CompletableFuture<Void> access =
        policy.needsWaitAccess(rules()) ? readWaitAccess(connection) : completedFuture(null);
    CompletionStage<Void> failover =
        policy.needsFailoverCheck(rules())
            ? factory
                .isBeingReplaced(connection)
                .thenAccept(is -> observe(connection, new Failover(is)))
            : completedFuture(null);
    return access.runAfterBoth(
        failover,
        () -> {
          if (awaitsReplicas()) {
            onReplicas.run();
          }
        });
  }

  /** Waiting for no replica returns at once. */
  private CompletableFuture<Void> readWaitAccess(PipelinedConnection connection) {
    return connection
        .send(redis -> redis.waitForReplication(0, 0))
        .handle((count, e) -> e == null ? WaitAccess.ALLOWED : accessAfter(e))
        .thenAccept(access -> observe(connection, access));
  }

  /** Returns what a failure of {@code WAIT} shows. */
  static WaitAccess accessAfter(Throwable error) {
    if (!isRefusal(error)) {
      return WaitAccess.UNKNOWN;
    }
    return ErrorReply.isDenial(error) ? WaitAccess.DENIED : WaitAccess.MISSING;
  }

  private static Source sourceAfter(Throwable error) {
    failUnlessRefusal(error);
    return ErrorReply.isDenial(error) ? Source.DENIED : Source.HIDDEN;
  }

  private static void failUnlessRefusal(Throwable error) {
    if (!isRefusal(error)) {
      throw ErrorMapping.ofCall(error);
    }
  }

  /** A busy server, a lost login and a lost connection say nothing about the command. */
  private static boolean isRefusal(Throwable error) {
    StoreFailure failure = ErrorMapping.ofCall(error);
    boolean isFromProxy =
        ErrorReply.in(error) != null && failure.reason() == Reason.UNKNOWN_OUTCOME;
    return (isFromProxy || !failure.isTransient())
        && !LoginBackoff.isLoggedOut(error)
        && !ErrorMapping.isLinkageError(error);
  }

  private static String addressOf(PipelinedConnection connection) {
    return connection.link().remote() instanceof InetSocketAddress inet && !inet.isUnresolved()
        ? new Address(inet.getAddress().getHostAddress(), inet.getPort()).toString()
        : Objects.toString(connection.link().remote(), "the primary");
  }

  /** Ignores what arrives on a closed connection, which may have led to a former primary. */
  void observe(PipelinedConnection connection, Observation observation) {
    if (connection.isOpen()) {
      observe(observation);
    }
  }

  void observe(Observation observation) {
    GrantPolicy next;
    String current;
    synchronized (this) {
      long now = System.nanoTime();
      next = policy.apply(observation, now);
      policy = next;
      current = next.replicaWarning(rules(), now);
      if (Objects.equals(current, warning)) {
        return;
      }
      warning = current;
    }
    if (current != null) {
      LOG.warn("{}", current);
    } else {
      LOG.info(
          "Grants on {} now wait for {} replicas",
          next.reading().address(),
          next.requiredReplicas(rules()));
    }
  }

  /** Polls for as long as the policy needs it and the main connection is open. */
  void startPollingIfNeeded() {
    if (policy.needsPolling(rules()) && main.get() != null && !isPolling.getAndSet(true)) {
      pollTimer = SharedTimer.schedule(POLL_INTERVAL, this::poll);
    }
  }

  private void poll() {
    PipelinedConnection connection = main.get();
    if (connection != null && poll.isDone()) {
      poll = readAgain(connection).done();
    } else if (connection != null
        && connection.isSilent(System.nanoTime() - MAX_SILENCE.toNanos())) {
      connection.closeAsDead();
    }
    isPolling.set(false);
    startPollingIfNeeded();
  }

  /** Lets the timer's thread end. */
  void close() {
    if (isPolling.getAndSet(true)) {
      SharedTimer.cancel(pollTimer);
    }
  }
}
