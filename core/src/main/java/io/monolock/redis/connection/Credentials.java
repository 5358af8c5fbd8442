// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import reactor.util.context.Context;

/**
 * The only user of Lettuce's reactive credentials API, which is the one that all supported versions
 * have. Lettuce adapts providers of its newer API to it.
 */
@SuppressWarnings("deprecation")
public final class Credentials {
  /**
   * Marks the one request for credentials that precedes each connection. No thread waits for it, so
   * the Spring Boot starter's provider takes the time to renew its settings.
   */
  private static final Context BEFORE_CONNECT = Context.of("io.monolock.redis.beforeConnect", true);

  private Credentials() {}

  /** Asks the URI's provider, which may block. */
  static CompletableFuture<@Nullable RedisCredentials> beforeConnect(RedisURI uri) {
    return uri.getCredentialsProvider()
        .resolveCredentials()
        .contextWrite(BEFORE_CONNECT)
        .toFuture();
  }

  /** A provider that does not respond immediately is assumed to have new credentials. */
  static boolean areOutdated(@Nullable RedisCredentials login, RedisURI uri) {
    CompletableFuture<Boolean> differs =
        CompletableFuture.completedFuture(uri.getCredentialsProvider())
            .thenCompose(provider -> provider.resolveCredentials().toFuture())
            .handle((current, e) -> e != null || !areEqual(login, current));
    return differs.getNow(true);
  }

  private static boolean areEqual(
      @Nullable RedisCredentials one, @Nullable RedisCredentials other) {
    return one != null
        && other != null
        && Objects.equals(one.getUsername(), other.getUsername())
        && Arrays.equals(one.getPassword(), other.getPassword());
  }

  /** Returns whether the URI has a password, or may get one. */
  public static boolean hasSecret(RedisURI uri) {
    RedisCredentialsProvider provider = uri.getCredentialsProvider();
    return provider instanceof StaticCredentialsProvider known
        ? known.resolveCredentialsNow().hasPassword()
        : provider != null;
  }

  public static void removeFrom(RedisURI uri) {
    uri.setCredentialsProvider(new StaticCredentialsProvider(null, null));
  }
}
