// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.ssl.SslBundle;

/**
 * Applies later changes in Spring Boot's connection details to the settings of a factory that was
 * built from them. Spring Boot rebinds the properties and reloads SSL bundles, but never updates
 * its factory. A setting is followed only if the factory and the details agreed on it at first.
 */
final class BootChanges {

  private static final Logger LOG = LoggerFactory.getLogger(BootChanges.class);

  private final BootSettings boot;
  private @Nullable RedisAccess original;
  private @Nullable SslBundle originalBundle;

  /** The latest result from details that named the original servers. */
  private RedisAccess latest;

  /** A replaceable factory gets its credentials only from its successor, along with its address. */
  BootChanges(BootSettings boot, RedisAccess factory, boolean replaceable) {
    this.boot = boot;
    this.latest = factory;
    try {
      if (boot.mayChange()) {
        RedisAccess details = boot.access(factory.usesTls());
        boolean agree = factory.hasSameServers(details);
        original = agree && !replaceable ? details : null;
        SslBundle bundle = boot.sslBundle();
        // Details that create a bundle for each call would always appear to have reloaded it.
        if ((agree || !boot.hasExplicitAddress()) && Objects.equals(bundle, boot.sslBundle())) {
          originalBundle = bundle;
        }
      }
    } catch (RuntimeException e) {
      LOG.debug("Ignoring connection details that the factory cannot have used ({})", e.getClass());
    }
  }

  SettingsSource.Settings applyTo(RedisAccess factory, String origin) {
    SslBundle bundle = originalBundle == null ? null : boot.sslBundle();
    RedisAccess access =
        bundle == null || bundle.equals(originalBundle)
            ? factory
            : factory.withCertificates(bundle);
    if (original == null || !factory.hasSameServers(original)) {
      return new SettingsSource.Settings(access, origin);
    }
    RedisAccess current = boot.access(factory.usesTls());
    if (!current.hasSameServers(original)) {
      return new SettingsSource.Settings(latest, current, BootSettings.DESCRIPTION);
    }
    latest =
        access.withLogins(
            factory.login().isSameAs(original.login()) ? current.login() : factory.login(),
            factory.sentinelLogin().isSameAs(original.sentinelLogin())
                ? current.sentinelLogin()
                : factory.sentinelLogin());
    return current.database() == original.database()
        ? new SettingsSource.Settings(latest, origin)
        : new SettingsSource.Settings(latest, current, BootSettings.DESCRIPTION);
  }
}
