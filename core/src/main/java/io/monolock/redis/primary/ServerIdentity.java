// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.GetExArgs;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.LuaScript;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Tells whether two connections to primaries reach the same server.
 *
 * <p>A server is identified by its {@code run_id}. If that is hidden, a random marker is written
 * over a connection whose server is known, and read over the new one. If the comparison cannot be
 * made, servers count as the same only if they are at the same endpoint. The replication ID would
 * not do, because a promoted replica shares its history with the former primary.
 */
final class ServerIdentity {
  private static final String MARKER = "monolock:probe:";
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration SAME_ENDPOINT_TIMEOUT = Duration.ofMillis(500);
  private static final Duration MARKER_TTL = TIMEOUT.multipliedBy(2);

  /**
   * The identity of a server.
   *
   * @param isFinal false if a comparison was not answered and should be repeated
   */
  record Identity(String server, boolean isFinal) {}

  private record Peer(PipelinedConnection connection, Endpoint endpoint, String server) {}

  private final String keyPrefix;

  /** The open connections to identified servers. Guarded by this. */
  private final Map<PipelinedConnection, Peer> peers = new LinkedHashMap<>();

  /** Comparisons take turns, so that two new endpoints are also compared with each other. */
  private CompletableFuture<?> lastComparison = CompletableFuture.completedFuture(null);

  ServerIdentity(String keyPrefix) {
    this.keyPrefix = keyPrefix;
  }

  /** Returns a nonexistent key that an ACL user with lock permissions can probably write. */
  String unusedKey() {
    return keyPrefix + MARKER + "role";
  }

  /** Identifies the primary at the other end of a connection. Fails only if it closes. */
  synchronized CompletableFuture<Identity> of(
      PipelinedConnection connection, Endpoint endpoint, Optional<String> runId) {
    forget(connection);
    if (runId.isPresent()) {
      return CompletableFuture.completedFuture(
          register(connection, endpoint, new Identity(runId.get(), true)));
    }
    CompletableFuture<Identity> result =
        lastComparison
            .thenComposeAsync(any -> compare(connection, endpoint), SharedTimer::execute)
            .thenApply(identity -> register(connection, endpoint, identity));
    lastComparison = result.exceptionally(e -> null);
    return result;
  }

  /** Stops comparing with a connection, whose server is no longer a primary. */
  synchronized void forget(PipelinedConnection connection) {
    peers
        .values()
        .removeIf(peer -> peer.connection.equals(connection) || !peer.connection.isOpen());
  }

  private synchronized Identity register(
      PipelinedConnection connection, Endpoint endpoint, Identity identity) {
    peers.put(connection, new Peer(connection, endpoint, identity.server));
    return identity;
  }

  private synchronized List<Peer> onePeerPerServer() {
    Map<String, Peer> byServer = new LinkedHashMap<>();
    peers.values().stream()
        .filter(peer -> peer.connection.isOpen())
        .forEach(peer -> byServer.putIfAbsent(peer.server, peer));
    return List.copyOf(byServer.values());
  }

  private synchronized boolean isAt(Endpoint endpoint, String server) {
    return peers.values().stream()
        .anyMatch(peer -> peer.server.equals(server) && peer.endpoint.equals(endpoint));
  }

  private CompletableFuture<Identity> compare(PipelinedConnection connection, Endpoint endpoint) {
    List<Peer> others = onePeerPerServer();
    CompletableFuture<Identity> result = new CompletableFuture<>();
    String name = unusedName(endpoint, others);
    CompletableFuture<?>[] comparisons =
        others.stream()
            .map(
                peer ->
                    (isAt(endpoint, peer.server)
                            ? isStillSame(peer.connection, connection)
                            : isSame(peer.connection, connection))
                        .thenAccept(
                            same -> {
                              if (same) {
                                result.complete(new Identity(peer.server, true));
                              }
                            }))
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture<?> unused =
        CompletableFuture.allOf(comparisons)
            .whenComplete((done, e) -> result.complete(new Identity(name, e == null)));
    Future<?> limit =
        SharedTimer.schedule(TIMEOUT, () -> result.complete(new Identity(name, false)));
    return result.thenComposeAsync(
        identity -> {
          limit.cancel(false);
          if (!connection.isOpen()) {
            throw new RedisException("Connection closed");
          }
          // The end of a connection says nothing about its server, which may have other ones.
          boolean lostPeer = others.stream().anyMatch(peer -> !peer.connection.isOpen());
          return !identity.isFinal && lostPeer
              ? compare(connection, endpoint)
              : CompletableFuture.completedFuture(identity);
        },
        SharedTimer::execute);
  }

  /** Names a server after its endpoint, so that it is recognized after a reconnect. */
  private static String unusedName(Endpoint endpoint, List<Peer> others) {
    List<String> taken = others.stream().map(Peer::server).toList();
    String name = endpoint.toString();
    for (int number = 2; taken.contains(name); number++) {
      name = endpoint + " #" + number;
    }
    return name;
  }

  /**
   * The marker is a key, which a proxy in front of several shards routes to the same one. If the
   * server refuses the key, the marker is an entry in the script cache, which needs no key pattern.
   */
  private CompletableFuture<Boolean> isSame(PipelinedConnection known, PipelinedConnection fresh) {
    return shareKeys(known, fresh)
        .exceptionallyCompose(
            e ->
                ErrorReply.in(e) != null
                    ? shareScripts(known, fresh, "return 1 -- " + UUID.randomUUID())
                    : CompletableFuture.failedFuture(e));
  }

  /**
   * A load balancer can lead one endpoint to another server, but that is rare, and a dead
   * connection must not hold up its replacement. Fails if a connection closes.
   */
  private CompletableFuture<Boolean> isStillSame(
      PipelinedConnection known, PipelinedConnection fresh) {
    CompletableFuture<Boolean> same =
        shareKeys(known, fresh)
            .exceptionallyCompose(
                e ->
                    known.isOpen() && fresh.isOpen()
                        ? CompletableFuture.completedFuture(true)
                        : CompletableFuture.failedFuture(e));
    Future<?> unused = SharedTimer.schedule(SAME_ENDPOINT_TIMEOUT, () -> same.complete(true));
    return same;
  }

  private CompletableFuture<Boolean> shareKeys(
      PipelinedConnection known, PipelinedConnection fresh) {
    String key = keyPrefix + MARKER + UUID.randomUUID();
    return known
        .send(redis -> redis.set(key, "1", SetArgs.Builder.px(MARKER_TTL)))
        .thenCompose(written -> fresh.send(redis -> redis.getex(key, GetExArgs.Builder.px(1))))
        .thenApply(value -> value != null);
  }

  private static CompletableFuture<Boolean> shareScripts(
      PipelinedConnection known, PipelinedConnection fresh, String script) {
    String hash = LuaScript.sha1(script);
    return known
        .send(redis -> redis.eval(script, ScriptOutputType.INTEGER))
        .thenCompose(ran -> fresh.send(redis -> redis.evalsha(hash, ScriptOutputType.INTEGER)))
        .handle(
            (ran, e) -> {
              if (e == null) {
                return true;
              }
              StoreFailure failure = ErrorMapping.ofCall(e);
              if (failure.isTransient() && !(e.getCause() instanceof RedisNoScriptException)) {
                throw failure;
              }
              return false;
            });
  }
}
