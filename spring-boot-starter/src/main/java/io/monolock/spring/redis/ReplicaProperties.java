// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.monolock.redis.RedisLockStore;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.env.Environment;

/**
 * Acknowledgement of locks by Redis replicas.
 *
 * @param count Fixed number of replicas that must have a lock before it is granted. Zero waits for
 *     none. By default, a lock waits for the replicas that the primary has.
 * @param timeout Maximum wait for the replicas. Keep it below half of monolock.command-timeout.
 */
@ConfigurationProperties("monolock.replicas")
record ReplicaProperties(@Nullable Integer count, @DefaultValue("500ms") Duration timeout) {

  private static final Logger LOG = LoggerFactory.getLogger(ReplicaProperties.class);

  void applyTo(RedisLockStore.Builder builder, Environment environment) {
    if (count != null && count < 0) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.replicas.count", count, "it must be zero or more");
    }
    try {
      if (count == null) {
        builder.replicaTimeout(timeout);
      } else {
        builder.replicas(count, timeout);
      }
    } catch (IllegalArgumentException e) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.replicas.timeout", timeout, e.getMessage());
    }
    if (count == null ? isSet("timeout", environment) : count > 0) {
      warnUnlessTimeoutFits(environment);
    }
  }

  private static boolean isSet(String name, Environment environment) {
    return Binder.get(environment).bind("monolock.replicas." + name, String.class).isBound();
  }

  /** A grant can wait for the previous WAIT and then for its own. A customizer may allow that. */
  private void warnUnlessTimeoutFits(Environment environment) {
    String text =
        Binder.get(environment).bind("monolock.command-timeout", String.class).orElseGet(() -> "");
    Duration commandTimeout = DurationStyle.detectAndParse(text.isBlank() ? "2s" : text.strip());
    if (timeout.multipliedBy(2).compareTo(commandTimeout) >= 0) {
      LOG.warn(
          "monolock.replicas.timeout ({} ms) is not below half of monolock.command-timeout ({} ms), so {}. Lower the first or raise the second.",
          timeout.toMillis(),
          commandTimeout.toMillis(),
          count == null
              ? "the store waits for less"
              : "a slow replica makes calls time out and connections close");
    }
  }
}
