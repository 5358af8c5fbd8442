// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import io.lettuce.core.RedisURI;
import java.util.Collection;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.util.StringUtils;

/** Builds Lettuce URIs from Spring Data Redis settings. */
final class Uris {

  private Uris() {}

  static List<RedisURI> of(Collection<RedisNode> nodes, BiFunction<String, Integer, RedisURI> uri) {
    return nodes.stream()
        .map(node -> uri.apply(requireNonNull(node.getHost()), requireNonNull(node.getPort())))
        .toList();
  }

  /** Marks a newly built URI's credentials as constant, which Lettuce 7 hides behind a lambda. */
  static RedisURI withStaticCredentials(RedisURI uri) {
    Login.of(uri).asConstant().applyTo(uri);
    uri.getSentinels().forEach(Uris::withStaticCredentials);
    return uri;
  }

  /** Copies a URI and its Sentinels, with other credentials. */
  static RedisURI copy(RedisURI uri, Login login, Login sentinelLogin) {
    RedisURI.Builder copy = RedisURI.builder(uri);
    for (RedisURI sentinel : uri.getSentinels()) {
      copy.withSentinel(copy(sentinel, sentinelLogin, sentinelLogin));
    }
    RedisURI result = copy.build();
    login.applyTo(result);
    result.setSentinelMasterId(uri.getSentinelMasterId());
    return result;
  }

  /** Sets the credentials, if any. A password without a username belongs to the default user. */
  static void authenticate(RedisURI uri, @Nullable String username, @Nullable String password) {
    boolean named = StringUtils.hasText(username);
    if (named || (password != null && !password.isEmpty())) {
      Login.constant(
              named ? username : null, password == null ? new char[0] : password.toCharArray())
          .applyTo(uri);
    }
  }
}
