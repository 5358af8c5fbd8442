// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.RedisCommandExecutionException;
import io.monolock.redis.support.Address;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RedirectionTest {

  private static final Address REPLYING_NODE = new Address("10.0.0.1", 6379);

  private static @Nullable Redirection parse(String reply) {
    return Redirection.in(new RedisCommandExecutionException(reply));
  }

  @Test
  void movedReplyIsParsed() {
    Redirection moved = parse("MOVED 3999 10.0.0.2:6381");

    assertThat(moved).isEqualTo(new Redirection(false, "10.0.0.2", 6381));
    assertThat(moved.target(REPLYING_NODE)).isEqualTo(new Address("10.0.0.2", 6381));
  }

  @Test
  void askReplyIsParsed() {
    assertThat(parse("ASK 3999 redis-2.example:6381"))
        .isEqualTo(new Redirection(true, "redis-2.example", 6381));
  }

  @Test
  void ipv6AddressIsParsed() {
    assertThat(parse("MOVED 3999 fd00::2:6381")).isEqualTo(new Redirection(false, "fd00::2", 6381));
  }

  @Test
  void emptyHostDefaultsToHostOfReplyingNode() {
    assertThat(parse("MOVED 3999 :6381").target(REPLYING_NODE))
        .isEqualTo(new Address("10.0.0.1", 6381));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"MOVED 3999 :0", "MOVED 3999 a:0", "ASK 3999 a:65536", "MOVED 3999 ?:6381"})
  void unknownHostOrInvalidPortHasNoAddress(String reply) {
    assertThat(parse(reply).hasAddress()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"TRYAGAIN Multiple keys", "MOVED", "ERR MOVED 1 a:1"})
  void otherErrorsAreNotRedirections(String reply) {
    assertThat(parse(reply)).isNull();
    assertThat(Redirection.in(new IllegalStateException("MOVED 1 a:1"))).isNull();
  }
}
