// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Configures the fixtures of {@link RedisExtension}. Place it on the test class, a superclass or an
 * interface. Nested classes use the configuration of the outermost class.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface RedisSetup {

  /**
   * Selects the Redis version; see {@link RedisServer.Builder#version(String)}.
   *
   * @return {@code 7.0}, {@code 6.2}, or an empty string for the default
   */
  String version() default "";

  /**
   * Places a {@link FaultProxy} in front of each node of a {@link RedisCluster}, {@link
   * RedisSentinels} or {@link RedisMasters}.
   *
   * @return whether to use proxies
   */
  boolean behindProxies() default false;

  /**
   * Sets the number of servers in {@link RedisMasters}.
   *
   * @return 1 or more, by default 3
   */
  int masters() default 3;
}
