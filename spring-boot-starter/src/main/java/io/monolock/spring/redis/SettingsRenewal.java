// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.monolock.internal.Text;
import java.util.List;
import java.util.function.Consumer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;
import reactor.core.publisher.Mono;

/**
 * Applies settings that Spring supplies after the store was created. Credentials and client
 * options, which include the certificates, are renewed as long as the settings name the same
 * servers.
 *
 * <p>The servers, database and key prefix never change. Instances would switch at different times,
 * and held locks would stay behind, so a change to these is only reported.
 */
final class SettingsRenewal {

  private final Warnings warnings = new Warnings(SettingsRenewal.class);
  private final SettingsSource source;
  private final Environment environment;
  private final RedisAccess initial;
  private final String keyPrefix;
  private final Consumer<ClientOptions> options;
  private final RenewalSchedule schedule;
  private final Login.Renewable login;
  private final Login.Renewable sentinelLogin;

  SettingsRenewal(
      SettingsSource source,
      RedisAccess initial,
      Consumer<ClientOptions> options,
      ConfigurableApplicationContext context) {
    this.source = source;
    this.environment = context.getEnvironment();
    this.initial = initial;
    this.keyPrefix = readKeyPrefix();
    this.options = options;
    var threads = new ApplicationThreads(context.getBeanFactory().getBeanClassLoader());
    this.schedule = new RenewalSchedule(context, threads, source::hasChanged, this::renew);
    Mono<Void> renewal = Mono.fromFuture(schedule::request, true).then();
    this.login = new Login.Renewable(initial.login(), renewal, threads);
    this.sentinelLogin = new Login.Renewable(initial.sentinelLogin(), renewal, threads);
  }

  /** Returns the initial addresses, with credentials that are renewed before each connection. */
  List<RedisURI> uris() {
    return initial.withLogins(login.forUri(), sentinelLogin.forUri()).uris();
  }

  String keyPrefix() {
    return keyPrefix;
  }

  void start() {
    schedule.start();
  }

  void stop() {
    schedule.stop();
  }

  private void renew() {
    try {
      apply(source.read());
      String prefix = readKeyPrefix();
      if (!prefix.equals(keyPrefix)) {
        warnAboutMove("monolock.key-prefix", "'" + Text.escaped(prefix) + "'");
      }
    } catch (RuntimeException e) {
      // The message is left out because it may quote a password.
      warnings.once(
          "Locks stay in {} with their previous credentials and certificates, because the current"
              + " connection settings cannot be read ({}). Check the latest change to"
              + " monolock.redis.*, spring.data.redis.* or the connection factory.",
          initial,
          e.getClass().getSimpleName());
    }
  }

  private void apply(SettingsSource.Settings current) {
    if (initial.hasSameServers(current.access())) {
      options.accept(current.access().options());
      login.replace(current.access().login());
      sentinelLogin.replace(current.access().sentinelLogin());
    } else {
      login.freeze();
      sentinelLogin.freeze();
    }
    if (!initial.hasSameServers(current.target())
        || initial.database() != current.target().database()) {
      warnAboutMove(current.origin(), current.target());
    }
  }

  private void warnAboutMove(String origin, Object target) {
    warnings.once(
        "Locks stay in {}, key prefix '{}', although {} changed to {}. They do not exclude instances"
            + " that start with the new settings. To move locks, stop all instances and restart"
            + " them with these settings in place before the locker is created. To choose their"
            + " server independently of the application's, set monolock.redis.url.",
        initial,
        Text.escaped(keyPrefix),
        origin,
        target);
  }

  private String readKeyPrefix() {
    return environment.getProperty("monolock.key-prefix", "");
  }
}
