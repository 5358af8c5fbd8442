// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisClient;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import reactor.core.publisher.Mono;

/** The Lettuce client of a store that was created from a URL. */
public final class OwnClient {

  /** Short, because a locker warns if closing its store exceeds the command timeout. */
  private static final Duration LONGEST_WAIT = Duration.ofMillis(100);

  private final RedisClient client = RedisClient.create();
  private final Connector connector = new Connector();

  public OwnClient() {
    client.setOptions(MaintenanceNotices.ignoredIn(client.getOptions()));
  }

  public RedisClient client() {
    return client;
  }

  public Connector connector() {
    return connector;
  }

  /**
   * Shuts down on another thread, because Lettuce joins its timer, and waits only briefly for that.
   * Connects that are starting go first: Netty logs an error if they meet a stopped loop.
   */
  public Mono<Void> shutdown() {
    return Mono.defer(
            () ->
                Commands.fromFuture(
                    connector
                        .whenIdle()
                        .thenCompose(any -> connector.runOnNewThread(this::stopThreads))))
        .or(SharedTimer.delay(LONGEST_WAIT));
  }

  /**
   * Stopping the event loops closes what is still open. The client's own shutdown would also close
   * the connections that are closing or connecting, and Lettuce warns about each second close.
   */
  private CompletableFuture<Void> stopThreads() {
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    var unused =
        client
            .getResources()
            .shutdown(0, 2, TimeUnit.SECONDS)
            .addListener(any -> stopped.complete(null));
    return stopped;
  }
}
