// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ThreadFactory;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * A source of Redis credentials. It is the starter's only user of Lettuce's reactive credentials
 * API, which Lettuce plans to remove in 8.0.
 */
@SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
final class Login {

  static final Login NONE = constant(null, null);

  private final RedisCredentialsProvider provider;

  private Login(RedisCredentialsProvider provider) {
    this.provider = provider;
  }

  static Login of(RedisURI uri) {
    return new Login(uri.getCredentialsProvider());
  }

  static Login constant(@Nullable String username, char @Nullable [] password) {
    return constant(RedisCredentials.just(username, password));
  }

  static Login constant(RedisCredentials credentials) {
    return new Login(new StaticCredentialsProvider(credentials));
  }

  /** Calls the supplier for each connection. */
  static Login supplied(Supplier<RedisCredentials> credentials) {
    return new Login(() -> Mono.fromSupplier(credentials));
  }

  /** Returns the login of the application's provider for the data servers, if it has one. */
  static Optional<Login> ofServers(LettuceClientConfiguration client, RedisConfiguration servers) {
    return client
        .getRedisCredentialsProviderFactory()
        .map(providers -> providers.createCredentialsProvider(servers))
        .map(Login::new);
  }

  /** Returns the login of the application's provider for the Sentinels, if it has one. */
  static Optional<Login> ofSentinels(
      LettuceClientConfiguration client, RedisSentinelConfiguration sentinels) {
    return client
        .getRedisCredentialsProviderFactory()
        .map(providers -> providers.createSentinelCredentialsProvider(sentinels))
        .map(Login::new);
  }

  /** Returns the current credentials as a constant, or this login if they are not known yet. */
  Login asConstant() {
    RedisCredentials current = provider.resolveCredentials().toFuture().getNow(null);
    return current == null ? this : constant(current);
  }

  void applyTo(RedisURI uri) {
    uri.setCredentialsProvider(provider);
  }

  /** Returns whether both have the same constant credentials. */
  boolean isSameAs(Login other) {
    return provider instanceof StaticCredentialsProvider first
        && other.provider instanceof StaticCredentialsProvider second
        && Objects.equals(
            first.resolveCredentialsNow().getUsername(),
            second.resolveCredentialsNow().getUsername())
        && Arrays.equals(
            first.resolveCredentialsNow().getPassword(),
            second.resolveCredentialsNow().getPassword());
  }

  /** A credentials provider whose delegate can be replaced. It never blocks. */
  static final class Renewable implements RedisCredentialsProvider {

    /**
     * The context key of the request that the Redis store makes before each connection. No other
     * request may wait for a renewal, because Lettuce can block an event loop on it.
     */
    private static final String BEFORE_CONNECT = "io.monolock.redis.beforeConnect";

    private final Mono<Void> renewal;
    private final ThreadFactory threads;
    private volatile RedisCredentialsProvider delegate;
    private volatile RedisCredentials lastUsed = RedisCredentials.just(null, (char[]) null);
    private volatile boolean frozen;

    /** Takes a renewal that completes when the delegate is up to date. */
    Renewable(Login initial, Mono<Void> renewal, ApplicationThreads threads) {
      this.delegate = initial.provider;
      this.renewal = renewal;
      this.threads = threads.named("monolock-redis-credentials");
    }

    void replace(Login renewed) {
      delegate = renewed.provider;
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
                      .publishOn(Schedulers.fromExecutor(task -> threads.newThread(task).start()))
                      .then(Mono.defer(this::current))
                      .doOnNext(login -> lastUsed = login)
                  : current());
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
     * Returns the login to put in a URI. The store follows a replica to an unlisted primary only if
     * it sees a static provider without a password, so that case keeps its type.
     */
    Login forUri() {
      if (!(delegate instanceof StaticCredentialsProvider known)
          || known.resolveCredentialsNow().hasPassword()) {
        return new Login(this);
      }
      return new Login(
          new StaticCredentialsProvider(lastUsed) {
            @Override
            public Mono<RedisCredentials> resolveCredentials() {
              return Renewable.this.resolveCredentials();
            }

            @Override
            public RedisCredentials resolveCredentialsNow() {
              return lastUsed;
            }
          });
    }
  }
}
