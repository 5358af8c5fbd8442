// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.util.StringUtils;

/** Builds Lettuce URIs from Spring Data Redis settings. */
@SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
final class Uris {

  private Uris() {}

  static List<RedisURI> of(Collection<RedisNode> nodes, BiFunction<String, Integer, RedisURI> uri) {
    return nodes.stream()
        .map(node -> uri.apply(requireNonNull(node.getHost()), requireNonNull(node.getPort())))
        .toList();
  }

  /** Marks a newly built URI's credentials as constant, which Lettuce 7 hides behind a lambda. */
  static RedisURI withStaticCredentials(RedisURI uri) {
    RedisCredentials login =
        uri.getCredentialsProvider().resolveCredentials().toFuture().getNow(null);
    if (login != null) {
      uri.setCredentialsProvider(new StaticCredentialsProvider(login));
    }
    uri.getSentinels().forEach(Uris::withStaticCredentials);
    return uri;
  }

  /** Copies a URI and its Sentinels, with other credentials. */
  static RedisURI copy(
      RedisURI uri, RedisCredentialsProvider login, RedisCredentialsProvider sentinelLogin) {
    RedisURI.Builder copy = RedisURI.builder(uri).withAuthentication(login);
    for (RedisURI sentinel : uri.getSentinels()) {
      copy.withSentinel(copy(sentinel, sentinelLogin, sentinelLogin));
    }
    RedisURI result = copy.build();
    result.setSentinelMasterId(uri.getSentinelMasterId());
    return result;
  }

  /** Returns whether both providers have the same constant credentials. */
  static boolean isSameLogin(RedisCredentialsProvider one, RedisCredentialsProvider other) {
    return one instanceof StaticCredentialsProvider first
        && other instanceof StaticCredentialsProvider second
        && Objects.equals(
            first.resolveCredentialsNow().getUsername(),
            second.resolveCredentialsNow().getUsername())
        && Arrays.equals(
            first.resolveCredentialsNow().getPassword(),
            second.resolveCredentialsNow().getPassword());
  }

  /** Sets the credentials, if any. A password without a username belongs to the default user. */
  static void authenticate(RedisURI uri, @Nullable String username, @Nullable String password) {
    boolean named = StringUtils.hasText(username);
    if (named || (password != null && !password.isEmpty())) {
      uri.setCredentialsProvider(
          new StaticCredentialsProvider(
              named ? username : null, password == null ? new char[0] : password.toCharArray()));
    }
  }
}
