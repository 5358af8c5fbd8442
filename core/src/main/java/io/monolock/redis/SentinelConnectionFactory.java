// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Opens connections to the primary that the Sentinels name, and follows their failovers.
 *
 * <p>Each Sentinel is asked when it publishes a failover event, when a connection is opened, and
 * periodically, in case events are missed or forbidden. All mutable state is confined to the thread
 * of {@link SharedTimer}.
 */
final class SentinelConnectionFactory implements ConnectionFactory {

  /** How long a new connection waits for a majority after the first Sentinel has answered. */
  private static final Duration MAJORITY_TIMEOUT = Duration.ofMillis(500);

  private final RedisClient client;
  private final RedisURI uri;
  private final List<SentinelMonitor> sentinels = new ArrayList<>();
  private final SentinelVotes votes;
  private final Polling polling;
  private final PrimaryTracker primary = new PrimaryTracker();
  private final List<Attempt> attempts = new ArrayList<>();
  private @Nullable Address elected;

  SentinelConnectionFactory(RedisClient client, RedisURI uri) {
    this.client = client;
    this.uri = uri;
    this.votes = new SentinelVotes(uri.getSentinels().size());
    this.polling = new Polling(client);
    for (RedisURI each : uri.getSentinels()) {
      int index = sentinels.size();
      RedisURI settings = RedisURI.builder(each).withDatabase(0).withTimeout(timeout()).build();
      settings.setClientName(uri.getClientName());
      sentinels.add(
          new SentinelMonitor(
              client, settings, uri.getSentinelMasterId(), () -> askNow(index), polling::stop));
    }
  }

  /** Whether the URI names Sentinels. */
  static boolean areIn(RedisURI uri) {
    return uri.getSentinelMasterId() != null && !uri.getSentinels().isEmpty();
  }

  @Override
  public CompletionStage<StatefulRedisConnection<String, String>> open() {
    polling.start(
        IntStream.range(0, sentinels.size())
            .mapToObj(index -> Mono.fromFuture(() -> ask(index), true))
            .toList());
    Attempt attempt = new Attempt();
    SharedTimer.now(attempt::start);
    return attempt.result;
  }

  private void askNow(int sentinel) {
    CompletableFuture<Void> unused = ask(sentinel);
  }

  private CompletableFuture<Void> ask(int sentinel) {
    return sentinels
        .get(sentinel)
        .ask()
        .toFuture()
        .handleAsync(
            (report, e) -> {
              if (report != null) {
                onReport(sentinel, report);
              } else {
                votes.withdraw(sentinel);
                attempts.forEach(attempt -> attempt.onFailure(sentinel, ErrorMapping.ofCall(e)));
              }
              return null;
            },
            SharedTimer::now);
  }

  private void onReport(int sentinel, SentinelMonitor.Report report) {
    Address winner = votes.vote(sentinel, report.primary(), report.epoch());
    if (!winner.equals(elected)) {
      elected = winner;
      primary.moveTo(winner);
    }
    attempts.forEach(attempt -> attempt.onReport(sentinel));
  }

  @Override
  public void admit(StatefulRedisConnection<String, String> connection, @Nullable String runId) {
    primary.admit(connection, runId);
  }

  @Override
  public Flux<String> primaryChanges() {
    return primary.changes();
  }

  @Override
  public Duration timeout() {
    return ConnectionFactory.timeout(uri);
  }

  @Override
  public boolean credentialsMayChange() {
    return RedisUris.mayChange(uri);
  }

  @Override
  public void foundDead() {
    sentinels.forEach(SentinelMonitor::reconnect);
  }

  @Override
  public void ledToReplica() {
    SharedTimer.now(votes::primaryUnusable);
  }

  @Override
  public String topology() {
    return "sentinel";
  }

  @Override
  public Mono<Void> close() {
    return Mono.defer(
        () -> {
          polling.stop();
          SharedTimer.now(() -> attempts.forEach(attempt -> attempt.fail(ErrorMapping.closed())));
          return Mono.whenDelayError(sentinels.stream().map(SentinelMonitor::close).toList());
        });
  }

  /** Opens one connection after fresh answers, and starts over if the primary changes meanwhile. */
  private final class Attempt {

    private final CompletableFuture<StatefulRedisConnection<String, String>> result =
        new CompletableFuture<>();
    private final Set<Integer> answered = new HashSet<>();
    private final Map<Integer, StoreFailure> failures = new TreeMap<>();
    private volatile @Nullable Address target;

    void start() {
      attempts.add(this);
      Future<?> limit = SharedTimer.after(timeout(), () -> fail(ErrorMapping.notReadyYet()));
      CompletableFuture<?> unused =
          result.whenCompleteAsync(
              (connection, e) -> {
                attempts.remove(this);
                limit.cancel(false);
              },
              SharedTimer::now);
      IntStream.range(0, sentinels.size()).forEach(SentinelConnectionFactory.this::askNow);
    }

    void onReport(int sentinel) {
      failures.remove(sentinel);
      answered.add(sentinel);
      if (target != null || votes.isMajority(answered.size()) || allResponded()) {
        connect();
      } else {
        Future<?> unused = SharedTimer.after(MAJORITY_TIMEOUT, this::connect);
      }
    }

    void onFailure(int sentinel, StoreFailure failure) {
      // After a timeout or a lost connection, polling asks again until the timeout of the URI.
      if ((failure.isTransient() && failure.isInDoubt()) || answered.contains(sentinel)) {
        return;
      }
      failures.put(sentinel, failure);
      if (failures.size() == sentinels.size()) {
        fail(ErrorMapping.noSentinel(failures.values()));
      } else if (allResponded()) {
        connect();
      }
    }

    private boolean allResponded() {
      return answered.size() + failures.size() == sentinels.size();
    }

    private void connect() {
      Address address = elected;
      if (address == null || address.equals(target) || result.isDone()) {
        return;
      }
      target = address;
      long generation = primary.generation();
      CompletableFuture<?> unused =
          ConnectionFactory.apart(
                  () -> ConnectionFactory.connect(client, address.withSettingsOf(uri)))
              .whenComplete(
                  (connection, e) -> {
                    if (connection != null) {
                      primary.opened(connection, address, generation);
                      if (!address.equals(target) || !result.complete(connection)) {
                        CompletableFuture<Void> unusedClosing = connection.closeAsync();
                      }
                    } else if (address.equals(target)) {
                      SharedTimer.now(votes::primaryUnusable);
                      fail(e);
                    }
                  });
    }

    void fail(Throwable failure) {
      result.completeExceptionally(failure);
    }
  }
}
