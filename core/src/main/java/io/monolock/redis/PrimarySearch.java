// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.models.role.RedisInstance;
import io.lettuce.core.models.role.RedisMasterInstance;
import io.lettuce.core.models.role.RedisReplicaInstance;
import io.lettuce.core.models.role.RoleParser;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One search for the primary among some servers. All are asked for their role; if none is the
 * primary, their upstreams are asked. A server that does not answer delays the others only a
 * little.
 *
 * <p>If several claim to be the primary, one was promoted without demoting the other: with any of
 * them a lock might be held twice, so none is used until that is settled.
 */
final class PrimarySearch {

  private static final Duration TIME_TO_ANSWER = Duration.ofMillis(500);
  private static final int MOST_ASKED = 32;

  /**
   * A server that was connected to.
   *
   * @param role null if it does not say
   */
  private record Candidate(
      RedisURI uri,
      StatefulRedisConnection<String, String> connection,
      @Nullable RedisInstance role) {

    /** Which server it is: one may have several addresses. */
    CompletableFuture<String> id() {
      return connection
          .async()
          .info("server")
          .thenApply(info -> info.replaceFirst("(?s).*run_id:(\\w+).*", "$1"))
          .toCompletableFuture();
    }
  }

  /** A connection to the primary, and all its addresses, starting with that of the connection. */
  record Result(StatefulRedisConnection<String, String> connection, List<Address> addresses) {}

  private final RedisClient client;
  private final List<RedisURI> servers;
  private final BiPredicate<RedisURI, RedisURI> mayFollow;
  private final CompletableFuture<Result> found = new CompletableFuture<>();

  private final Map<Address, CompletableFuture<Candidate>> asked =
      new LinkedHashMap<>(); // guarded by this

  private volatile boolean timedOut;

  /**
   * @param mayFollow whether a replica may be left for its upstream, which is none of the servers
   */
  PrimarySearch(
      RedisClient client, List<RedisURI> servers, BiPredicate<RedisURI, RedisURI> mayFollow) {
    this.client = client;
    this.servers = servers;
    this.mayFollow = mayFollow;
  }

  /** A connection to the primary; all others that were opened are closed. */
  CompletionStage<Result> begin() {
    Future<?> unused =
        SharedTimer.after(
            TIME_TO_ANSWER,
            () -> {
              timedOut = true;
              settle();
            });
    ask(servers);
    return found;
  }

  private void ask(List<RedisURI> uris) {
    List<CompletableFuture<Candidate>> fresh = new ArrayList<>();
    synchronized (this) {
      for (RedisURI uri : uris) {
        if (!asked.containsKey(Address.of(uri))) {
          CompletableFuture<Candidate> candidate = candidate(uri);
          asked.put(Address.of(uri), candidate);
          fresh.add(candidate);
        }
      }
    }
    for (CompletableFuture<Candidate> candidate : fresh) {
      CompletableFuture<?> unused = candidate.whenComplete((any, e) -> settle());
    }
  }

  private CompletableFuture<Candidate> candidate(RedisURI uri) {
    return ConnectionFactory.apart(() -> ConnectionFactory.connect(client, uri))
        .thenCompose(connection -> candidate(uri, connection));
  }

  private CompletionStage<Candidate> candidate(
      RedisURI uri, StatefulRedisConnection<String, String> connection) {
    CompletableFuture<Boolean> left = new CompletableFuture<>();
    CompletableFuture<?> unused = left.thenCompose(any -> connection.closeAsync());
    unused =
        found.handle(
            (chosen, e) ->
                (chosen != null && connection.equals(chosen.connection)) || left.complete(true));
    return connection
        .async()
        .role()
        .thenApply(
            answer -> {
              RedisInstance role = RoleParser.parse(answer);
              if (role instanceof RedisReplicaInstance) {
                // at once: while the primary hangs, searches do not end, and others begin
                left.complete(true);
              }
              return new Candidate(uri, connection, role);
            })
        .exceptionally(
            e -> {
              if (servers.size() > 1) {
                throw ErrorMapping.ofCall(e);
              }
              return new Candidate(uri, connection, null);
            });
  }

  /** Ends the search if its result is certain, or asks the upstreams. */
  private void settle() {
    List<CompletableFuture<Candidate>> all;
    synchronized (this) {
      all = List.copyOf(asked.values());
    }
    boolean isComplete = all.stream().allMatch(CompletableFuture::isDone);
    if (found.isDone() || !(isComplete || timedOut)) {
      return;
    }
    List<Candidate> answers =
        all.stream()
            .filter(each -> each.isDone() && !each.isCompletedExceptionally())
            .flatMap(each -> Stream.ofNullable(each.getNow(null)))
            .toList();
    List<Candidate> primaries =
        answers.stream().filter(each -> each.role instanceof RedisMasterInstance).toList();
    List<RedisURI> upstreams = primaries.isEmpty() ? upstreams(answers) : List.of();
    if (primaries.size() > 1) {
      chooseIfOne(primaries);
    } else if (primaries.size() == 1) {
      choose(primaries);
    } else if (!upstreams.isEmpty()) {
      ask(upstreams);
    } else if (isComplete && !answers.isEmpty() && answers.get(0).role == null) {
      // a lone server that does not tell its role; its answers will say what is wrong
      choose(answers.subList(0, 1));
    } else if (isComplete) {
      Throwable problem =
          all.stream()
              .filter(CompletableFuture::isCompletedExceptionally)
              .findFirst()
              .<Throwable>map(each -> each.handle((none, e) -> e).getNow(null))
              .orElse(null);
      found.completeExceptionally(
          answers.isEmpty() && problem != null
              ? problem
              : unsettled(
                  "No reachable server is the primary: %s are replicas; promote one or add the primary to the list",
                  answers, problem));
    }
  }

  private boolean choose(List<Candidate> aliases) {
    return found.complete(
        new Result(
            aliases.get(0).connection,
            aliases.stream().map(each -> Address.of(each.uri)).toList()));
  }

  private void chooseIfOne(List<Candidate> primaries) {
    List<CompletableFuture<String>> ids = primaries.stream().map(Candidate::id).toList();
    CompletableFuture<?> unused =
        CompletableFuture.allOf(ids.toArray(new CompletableFuture<?>[0]))
            .thenApply(done -> ids.stream().map(id -> id.getNow("")).distinct().count())
            .handle(
                (count, e) ->
                    Long.valueOf(1).equals(count)
                        ? choose(primaries)
                        : found.completeExceptionally(
                            unsettled(
                                "%s all claim to be the primary; make one a replica of the other,"
                                    + " or use a RedisClusterClient if they are a cluster",
                                primaries, e)));
  }

  /** Those of replicas that were not asked yet, and may be. */
  private synchronized List<RedisURI> upstreams(List<Candidate> answers) {
    List<RedisURI> upstreams = new ArrayList<>();
    for (Candidate each : answers) {
      if (each.role instanceof RedisReplicaInstance replica && asked.size() < MOST_ASKED) {
        HostAndPort of = replica.getUpstream().getHost();
        RedisURI upstream = new Address(of.getHostText(), of.getPort()).withSettingsOf(each.uri);
        if (!asked.containsKey(Address.of(upstream)) && mayFollow.test(each.uri, upstream)) {
          upstreams.add(upstream);
        }
      }
    }
    return upstreams;
  }

  private static StoreFailure unsettled(
      String what, List<Candidate> servers, @Nullable Throwable cause) {
    return new StoreFailure(
        StoreProblem.Reason.SERVER_STATE,
        true,
        what.formatted(servers.stream().map(each -> Address.of(each.uri)).toList()),
        cause);
  }
}
