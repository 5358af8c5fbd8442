// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.core.env.Environment;

/** Reads {@code monolock.redis.*} from the environment, because a refresh rebinds no record. */
final class OwnRedis implements SettingsSource {

  private final Environment environment;
  private final ObjectProvider<SslBundles> bundles;
  private final LockRedisProperties bean;
  private final LockRedisProperties boundAtStartup;

  OwnRedis(LockRedisProperties bean, ObjectProvider<SslBundles> bundles, Environment environment) {
    this.environment = environment;
    this.bundles = bundles;
    this.bean = bean;
    this.boundAtStartup = LockRedisProperties.bind(environment);
  }

  boolean isConfigured() {
    return LockRedisProperties.hasUrl(environment);
  }

  /**
   * Uses the properties bean until the properties change, because the application may customize its
   * binding.
   */
  @Override
  public Settings read() {
    LockRedisProperties bound = LockRedisProperties.bind(environment);
    return new Settings(
        (bound.equals(boundAtStartup) ? bean : bound).access(bundles), "monolock.redis.*");
  }
}
