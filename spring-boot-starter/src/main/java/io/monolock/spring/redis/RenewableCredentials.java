// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.StaticCredentialsProvider;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A credentials provider whose delegate can be replaced. It never blocks. */
@SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
final class RenewableCredentials implements RedisCredentialsProvider {

  /**
   * The context key of the request that the Redis store makes before each connection. No other
   * request may wait for a renewal, because Lettuce can block an event loop on it.
   */
  private static final String BEFORE_CONNECT = "io.monolock.redis.beforeConnect";

  private final Mono<Void> renewal;
  private volatile RedisCredentialsProvider delegate;
  private volatile RedisCredentials lastUsed = RedisCredentials.just(null, (char[]) null);
  private volatile boolean frozen;

  /** Takes a renewal that completes when the delegate is up to date. */
  RenewableCredentials(RedisCredentialsProvider delegate, Mono<Void> renewal) {
    this.delegate = delegate;
    this.renewal = renewal;
  }

  void replace(RedisCredentialsProvider renewed) {
    delegate = renewed;
    frozen = false;
  }

  /** Stops asking an application's provider, which may now answer for another server. */
  void freeze() {
    frozen = !(delegate instanceof StaticCredentialsProvider);
  }

  @Override
  public Mono<RedisCredentials> resolveCredentials() {
    return Mono.deferContextual(
        context ->
            context.hasKey(BEFORE_CONNECT)
                // An application's provider may block, which must not hold up other renewals.
                ? renewal
                    .publishOn(Schedulers.fromExecutor(RenewableCredentials::startThread))
                    .then(Mono.defer(this::current))
                    .doOnNext(login -> lastUsed = login)
                : current());
  }

  private static void startThread(Runnable task) {
    Thread thread = new Thread(task, "monolock-redis-credentials");
    thread.setDaemon(true);
    thread.start();
  }

  private Mono<RedisCredentials> current() {
    return frozen ? Mono.just(lastUsed) : delegate.resolveCredentials();
  }

  @Override
  public boolean supportsStreaming() {
    return delegate.supportsStreaming();
  }

  @Override
  public Flux<RedisCredentials> credentials() {
    return delegate.credentials().filter(login -> !frozen).doOnNext(login -> lastUsed = login);
  }

  /**
   * Returns the provider to put in a URI. The store follows a replica to an unlisted primary only
   * if it sees a static provider without a password, so that case keeps its type.
   */
  RedisCredentialsProvider forUri() {
    if (!(delegate instanceof StaticCredentialsProvider known)
        || known.resolveCredentialsNow().hasPassword()) {
      return this;
    }
    return new StaticCredentialsProvider(lastUsed) {
      @Override
      public Mono<RedisCredentials> resolveCredentials() {
        return RenewableCredentials.this.resolveCredentials();
      }

      @Override
      public RedisCredentials resolveCredentialsNow() {
        return lastUsed;
      }
    };
  }
}
