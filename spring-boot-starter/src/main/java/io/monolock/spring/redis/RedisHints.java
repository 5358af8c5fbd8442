// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.util.ClassUtils;

/** Native-image hints for the Lua scripts and for the members that {@link Reflection} reads. */
final class RedisHints implements RuntimeHintsRegistrar {

  private static final String CONNECTION = "org.springframework.data.redis.connection.";

  @Override
  public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
    hints.resources().registerPattern("io/monolock/redis/*.lua");
    ReflectionHints reflection = hints.reflection();
    reflection.registerTypeIfPresent(
        classLoader,
        CONNECTION + "lettuce.LettuceConnectionFactory",
        type -> type.withField("configuration"));
    if (ClassUtils.isPresent("redis.clients.jedis.Jedis", classLoader)) {
      reflection.registerTypeIfPresent(
          classLoader,
          CONNECTION + "jedis.JedisConnectionFactory",
          type ->
              type.withField("clientConfig").withMembers(MemberCategory.INVOKE_DECLARED_METHODS));
      Stream.concat(
              Stream.of(
                  CONNECTION + "jedis.JedisClientConfiguration",
                  BootSslBundle.BOOT_3_DETAILS,
                  BootSslBundle.BOOT_4_DETAILS),
              BootSslBundle.BOOT_3_TOPOLOGIES.stream()
                  .map(name -> BootSslBundle.BOOT_3_DETAILS + "$" + name))
          .forEach(
              type ->
                  reflection.registerTypeIfPresent(
                      classLoader, type, MemberCategory.INVOKE_DECLARED_METHODS));
    }
  }
}
