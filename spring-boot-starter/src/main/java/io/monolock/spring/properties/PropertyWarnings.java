// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Warns about properties that are unknown, misplaced, deprecated or probably mistyped. */
public final class PropertyWarnings {

  private static final Logger LOG = LoggerFactory.getLogger("io.monolock.spring.PropertyWarnings");
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("monolock");

  /** Names that are checked elsewhere, or in which the word is part of a logger or a meter. */
  private static final Pattern OTHER_USE =
      Pattern.compile("^monolock\\.|\\.io\\.monolock\\.|^management\\.(metrics|observations)\\.");

  /** A property name and a source that lists it. */
  private record Listed(ConfigurationPropertyName name, ConfigurationPropertySource source) {}

  private PropertyWarnings() {}

  public static void log(Environment environment, Predicate<Environment> usesRedis) {
    List<Listed> properties = properties(environment);
    properties.stream()
        .filter(property -> isUnknown(property.name(), property.source()))
        .sorted(Comparator.comparing(property -> property.name().toString()))
        .map(PropertyWarnings::aboutUnknown)
        .distinct()
        .forEach(LOG::warn);
    Binder binder = Binder.get(environment);
    List<String> misplaced =
        properties.stream()
            .map(property -> property.name().toString())
            .filter(name -> isMisplaced(name, binder))
            .distinct()
            .sorted()
            .toList();
    if (!misplaced.isEmpty()) {
      LOG.warn(
          "Monolock ignores {}. Move the monolock: block to the top level, so that the names start"
              + " with \"monolock.\". If that changes the key prefix or the server, stop all"
              + " instances first, because old and new ones would not exclude each other.",
          LockKeys.escaped(String.join(", ", misplaced)));
    }
    PropertyNames.DEPRECATED.forEach(
        (name, effect) -> {
          if (binder.bind(name, String.class).isBound()) {
            LOG.warn(
                "{} is deprecated: {}. Use monolock.turn, which takes precedence.", name, effect);
          }
        });
    TextPropertyWarnings.log(environment, usesRedis);
  }

  /** The value is not part of the warning: it may be a password. */
  private static String aboutUnknown(Listed property) {
    String name = property.name().toString();
    boolean isVariable =
        property.source().getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
    return PropertyNames.enclosing(name)
        .filter(enclosing -> !isVariable)
        .map(enclosing -> aboutEntry(name, enclosing))
        .orElseGet(
            () ->
                "Unknown property "
                    + LockKeys.escaped(name)
                    + " is ignored. "
                    + PropertyNames.suggestion(name)
                        .map("Did you mean %s?"::formatted)
                        .orElse("Monolock's docs/configuration.md lists all properties."));
  }

  /** Describes an entry of a map or list below a property that takes a single value. */
  private static String aboutEntry(String entry, String name) {
    boolean isSecret = name.endsWith("password") || name.endsWith("url");
    return name
        + " takes a single value, so "
        + (isSecret ? "the map or list below it" : LockKeys.escaped(entry))
        + " is ignored. In YAML, put a value that starts with a brace or bracket in quotes."
        + (name.endsWith("key-prefix")
            ? " A key prefix cannot contain braces, and a new prefix moves the locks."
            : "");
  }

  private static List<Listed> properties(Environment environment) {
    List<Listed> found = new ArrayList<>();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names) {
        names.forEach(name -> found.add(new Listed(name, source)));
      }
    }
    return found;
  }

  private static boolean isUnknown(
      ConfigurationPropertyName name, ConfigurationPropertySource source) {
    return ROOT.isAncestorOf(name) && !isKnown(name, source) && !isEmptyGroup(name, source);
  }

  /**
   * Everything in {@code spring.monolock} is a mistake. Elsewhere the word can be part of an
   * application's own property, so only a Monolock property that is otherwise unset counts.
   */
  private static boolean isMisplaced(String name, Binder binder) {
    int block = name.indexOf(".monolock.");
    if (block < 0 || OTHER_USE.matcher(name).find()) {
      return false;
    }
    return name.startsWith("spring.monolock.")
        || PropertyNames.spelledLike(name.substring(block))
            .anyMatch(known -> !binder.bind(known, String.class).isBound());
  }

  /**
   * MONOLOCK_KEY_PREFIX is listed as monolock.key.prefix, but also binds to monolock.key-prefix.
   */
  private static boolean isKnown(
      ConfigurationPropertyName name, ConfigurationPropertySource source) {
    return PropertyNames.spelledLike(name.toString())
        .anyMatch(
            known -> source.getConfigurationProperty(ConfigurationPropertyName.of(known)) != null);
  }

  /** YAML lists a group whose entries are all commented out as an empty value. */
  private static boolean isEmptyGroup(
      ConfigurationPropertyName name, ConfigurationPropertySource source) {
    ConfigurationProperty property = source.getConfigurationProperty(name);
    return (property == null || "".equals(property.getValue()))
        && PropertyNames.all().anyMatch(known -> known.startsWith(name + "."));
  }
}
