// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.store.LockKeys;
import java.util.Set;
import java.util.TreeSet;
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

/** Warns about properties that are unknown, deprecated or probably mistyped. */
final class PropertyWarnings {

  private static final Logger LOG = LoggerFactory.getLogger(PropertyWarnings.class);
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("monolock");
  private static final Pattern PADDING = Pattern.compile("^[\\h\\v\"']|[\\h\\v\"']\\z");

  private PropertyWarnings() {}

  static void log(Environment environment) {
    // The value is not logged: it may be a password.
    for (String name : unknownNames(environment)) {
      LOG.warn(
          "Unknown property {} is ignored. Did you mean {}?",
          LockKeys.escaped(name),
          PropertyNames.nearest(name));
    }
    Binder binder = Binder.get(environment);
    PropertyNames.DEPRECATED.forEach(
        (name, effect) -> {
          if (binder.bind(name, String.class).isBound()) {
            LOG.warn(
                "{} is deprecated: {}. Use monolock.turn, which takes precedence.", name, effect);
          }
        });
    String prefix = binder.bind("monolock.key-prefix", String.class).orElseGet(() -> "");
    if (PADDING.matcher(prefix).find()) {
      LOG.warn(
          "monolock.key-prefix '{}' starts or ends with whitespace or a quote, which becomes part"
              + " of every key. If that is a mistake, stop all instances before correcting it:"
              + " instances with different prefixes do not exclude each other.",
          LockKeys.escaped(prefix));
    }
  }

  private static Set<String> unknownNames(Environment environment) {
    Set<String> unknown = new TreeSet<>();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names) {
        names.stream()
            .filter(
                name ->
                    ROOT.isAncestorOf(name)
                        && !isKnown(name, source)
                        && !isEmptyGroup(name, source))
            .forEach(name -> unknown.add(name.toString()));
      }
    }
    return unknown;
  }

  /**
   * MONOLOCK_KEY_PREFIX is listed as monolock.key.prefix, but also binds to monolock.key-prefix.
   */
  private static boolean isKnown(
      ConfigurationPropertyName name, ConfigurationPropertySource source) {
    String letters = PropertyNames.letters(name.toString());
    return PropertyNames.all()
        .filter(known -> PropertyNames.letters(known).equals(letters))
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
