// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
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
