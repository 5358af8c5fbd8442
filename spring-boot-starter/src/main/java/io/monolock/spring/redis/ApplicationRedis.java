// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.context.Lifecycle;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Decides which Redis the application uses.
 *
 * <p>The connection factory's settings come first, because beans and customizers can override
 * {@code spring.data.redis.*}. If they cannot be read with certainty, the starter assumes the first
 * address that the application has set: the factory's, then the one in Spring Boot's connection
 * details. It never assumes the default {@code localhost:6379}, where instances on different hosts
 * would not exclude each other.
 *
 * <p>Translating a factory calls the application's customizers and creates credentials providers,
 * so it is repeated only if the factory was replaced or modified.
 */
final class ApplicationRedis implements SettingsSource {

  private final Warnings warnings = new Warnings(ApplicationRedis.class);
  private final Warnings jedisWarnings = new Warnings(JedisSettings.class);
  private final FactoryReference reference;
  private final BootSettings boot;
  private final OwnRedis own;
  private final RedisAccess startedWith;
  private final boolean isAssumed;
  private Translation translation;
  private BootChanges bootChanges;

  /** The settings of a factory in one state, with the reason if they are only assumed. */
  private record Translation(
      @Nullable Object factory, List<?> state, RedisAccess access, @Nullable String uncertainty) {}

  ApplicationRedis(FactoryReference reference, BootSettings boot, OwnRedis own) {
    this.reference = reference;
    this.boot = boot;
    this.own = own;
    Object factory = reference.get();
    this.translation = translate(factory);
    this.startedWith = translation.access();
    this.isAssumed = translation.uncertainty() != null;
    this.bootChanges = newBootChanges();
    String reason = isAssumed ? translation.uncertainty() : routing(requireNonNull(factory));
    if (reason != null) {
      warnings.once(
          "Locks are assumed to belong in {}, because {}. To choose the server yourself, set"
              + " monolock.redis.url or define a LockStore bean.",
          translation.access(),
          reason);
    }
  }

  @Override
  public Settings read() {
    Settings ofFactory = readFactory();
    if (!own.isConfigured()) {
      return ofFactory;
    }
    // The URL was set after startup, and takes precedence in every instance that starts now.
    Settings ofUrl = own.read();
    return ofUrl.access().hasSameServers(startedWith)
        ? ofUrl
        : new Settings(ofFactory.access(), ofUrl.target(), ofUrl.origin());
  }

  private Settings readFactory() {
    Object factory = reference.get();
    if (needsTranslation(factory)) {
      Translation renewed = translate(factory);
      if (renewed.uncertainty() != null && !isAssumed) {
        throw RedisAccess.unsupported(renewed.uncertainty());
      }
      // A factory that was modified meanwhile may have mixed the settings of two servers.
      if (renewed.state().equals(stateOf(factory))) {
        boolean replaced = !FactoryReference.isSame(factory, translation.factory());
        translation = renewed;
        bootChanges = replaced ? newBootChanges() : bootChanges;
      }
    }
    return bootChanges.applyTo(translation.access(), reference.description());
  }

  @Override
  public boolean hasChanged() {
    try {
      return needsTranslation(reference.get());
    } catch (RuntimeException e) {
      return true; // The next read() reports the error.
    }
  }

  @Override
  public boolean isReplaceable() {
    return reference.isReplaceable();
  }

  private BootChanges newBootChanges() {
    return new BootChanges(boot, translation.access(), reference.isReplaceable() && !isAssumed);
  }

  private boolean needsTranslation(@Nullable Object factory) {
    if (!FactoryReference.isSame(factory, translation.factory())) {
      return factory != null;
    }
    // A stopped factory may be partly reconfigured.
    return !stateOf(factory).equals(translation.state())
        && factory instanceof Lifecycle lifecycle
        && lifecycle.isRunning();
  }

  private static List<?> stateOf(@Nullable Object factory) {
    if (factory instanceof LettuceConnectionFactory lettuce) {
      return new LettuceSettings(lettuce).state();
    }
    return factory instanceof JedisConnectionFactory jedis ? JedisSettings.state(jedis) : List.of();
  }

  private Translation translate(@Nullable Object factory) {
    if (isMock(factory)) {
      throw unknownServer(
          "the connection factory has no client configuration, as if it were a mock");
    }
    List<?> state = stateOf(factory);
    FactorySettings settings = settings(factory);
    if (settings == null) {
      String reason =
          factory == null
              ? "there is no RedisConnectionFactory"
              : factory.getClass().getName()
                  + " is neither a Lettuce nor a Jedis connection factory";
      return new Translation(factory, state, firstExplicit(null, reason), reason);
    }
    String reason = settings.uncertainty();
    RedisAccess access = settings.access();
    return new Translation(
        factory, state, reason == null ? access : firstExplicit(access, reason), reason);
  }

  private static boolean isMock(@Nullable Object factory) {
    return (factory instanceof LettuceConnectionFactory lettuce
            && lettuce.getClientConfiguration() == null)
        || (factory instanceof JedisConnectionFactory jedis
            && jedis.getClientConfiguration() == null);
  }

  private static IllegalStateException unknownServer(String reason) {
    return new IllegalStateException(
        RedisAccess.unsupported(reason).getMessage()
            + " In a test without Redis, set monolock.store=memory.");
  }

  /** Returns why a Lettuce or Jedis factory may choose a server for each call, or null. */
  private @Nullable String routing(Object factory) {
    if (reference.dependsOnCaller()) {
      return reference.description() + " may route each caller to another server";
    }
    Class<?> type =
        factory instanceof LettuceConnectionFactory
            ? LettuceConnectionFactory.class
            : JedisConnectionFactory.class;
    return FactorySettings.findOverride(factory, type, "getConnection", "getReactiveConnection");
  }

  private @Nullable FactorySettings settings(@Nullable Object factory) {
    if (factory instanceof LettuceConnectionFactory lettuce) {
      boot.checkAddress(lettuce.getHostName(), lettuce.getPort());
      return new LettuceSettings(lettuce);
    }
    if (factory instanceof JedisConnectionFactory jedis) {
      boot.checkAddress(jedis.getHostName(), jedis.getPort());
      return new JedisSettings(jedis, boot, jedisWarnings);
    }
    return null;
  }

  private RedisAccess firstExplicit(@Nullable RedisAccess ofFactory, String reason) {
    if (ofFactory != null && !ofFactory.hasDefaultAddress()) {
      return ofFactory;
    }
    if (!boot.hasExplicitAddress()) {
      throw unknownServer(reason + ", and Spring Boot has no address from spring.data.redis.*");
    }
    RedisAccess ofBoot =
        boot.access(ofFactory != null && ofFactory.usesTls()).withResources(boot.resources());
    // If both name the same server, the factory also knows its database and credentials.
    return ofFactory != null && ofBoot.hasDefaultAddress() ? ofFactory : ofBoot;
  }
}
