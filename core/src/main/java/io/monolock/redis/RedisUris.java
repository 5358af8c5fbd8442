// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;

/** How to authenticate to servers, as far as that is known, and may be told to them. */
final class RedisUris {

  static final String HINT =
      "; a RedisClusterClient does not expose its credentials or TLS settings, so pass them with RedisLockStore.builder(client, uri)";

  private RedisUris() {}

  /** Whether the URI says how to authenticate, or to use TLS. */
  static boolean areIn(RedisURI uri) {
    return uri.isSsl() || secretIsIn(uri);
  }

  /** Whether the URI has a password, or may get one. */
  static boolean secretIsIn(RedisURI uri) {
    RedisCredentialsProvider provider = uri.getCredentialsProvider();
    return provider instanceof StaticCredentialsProvider known
        ? known.resolveCredentialsNow().hasPassword()
        : provider != null;
  }

  /** Whether the credentials come from a provider that may return different ones later. */
  static boolean mayChange(RedisURI uri) {
    RedisCredentialsProvider provider = uri.getCredentialsProvider();
    // Lettuce 7 wraps a fixed password in a lambda of RedisURI.
    return provider != null
        && !(provider instanceof StaticCredentialsProvider)
        && !provider.getClass().getName().startsWith(RedisURI.class.getName());
  }

  /** The failure to connect with a URI in which there are none. */
  static RedisException maybeMissing(Throwable failure) {
    return new RedisException(failure.getMessage() + HINT, failure);
  }
}
