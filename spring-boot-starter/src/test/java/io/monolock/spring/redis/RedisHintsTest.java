// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.aot.hint.predicate.RuntimeHintsPredicates.reflection;

import org.junit.jupiter.api.Test;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

class RedisHintsTest {

  @Test
  void hintsCoverFactoryFieldAndConnectionDetails() {
    RuntimeHints hints = new RuntimeHints();
    new RedisHints().registerHints(hints, getClass().getClassLoader());

    assertThat(hints)
        .matches(reflection().onFieldAccess(LettuceConnectionFactory.class, "configuration"))
        .matches(reflection().onMethodInvocation(DataRedisConnectionDetails.class, "getSentinel"))
        .matches(reflection().onMethodInvocation(DataRedisConnectionDetails.Node.class, "host"));
    assertThat(DataRedisConnectionDetails.class.getClasses())
        .allMatch(type -> reflection().onType(type).test(hints));
  }
}
