// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.util.ClassUtils;

/** Native-image hints for the Lua scripts and for the members that are read by reflection. */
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
      registerMethods(reflection, classLoader, CONNECTION + "jedis.JedisClientConfiguration");
    }
    for (String details : BootSettings.DETAILS_TYPES) {
      registerMethods(reflection, classLoader, details);
      Stream.concat(BootSettings.TOPOLOGIES.stream(), Stream.of("Node"))
          .forEach(name -> registerMethods(reflection, classLoader, details + "$" + name));
    }
  }

  private static void registerMethods(
      ReflectionHints reflection, @Nullable ClassLoader classLoader, String type) {
    reflection.registerTypeIfPresent(classLoader, type, MemberCategory.INVOKE_PUBLIC_METHODS);
  }
}
