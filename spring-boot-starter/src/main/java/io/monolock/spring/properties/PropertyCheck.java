// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import io.monolock.spring.checks.refusal.Refusal;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.Environment;

/**
 * Refuses properties that are meant for Monolock but would be ignored. Their values are never
 * shown, because they may be passwords.
 *
 * <p>{@code ignoreUnknownFields = false} cannot do this: it knows only the names of one active
 * bean, skips system properties, and its report shows the values.
 */
public final class PropertyCheck {

  private static final Logger LOG = LoggerFactory.getLogger(PropertyCheck.class);
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("monolock");

  /** Names in which the word is part of a logger or a meter. */
  private static final Pattern OTHER_USE =
      Pattern.compile(
          "\\.io\\.monolock\\.|^logging\\.(level|group)\\.|^management\\.(metrics|observations)\\.");

  private static final Pattern OF_SPRING_BOOT =
      Pattern.compile("^(spring|server|management|logging)\\.");
  private static final Pattern MOVES_LOCKS =
      Pattern.compile("monolock\\.(key-prefix|hash-tag-auxiliary-keys|redis\\.(url|database))");
  private static final String STOP_FIRST =
      " If that moves the locks, stop all instances first, because old and new ones would not"
          + " exclude each other.";

  /** What replaces each removed property, by the letters of its name. */
  private static final Map<String, String> REMOVED =
      Map.of(
          "monolockhandovers", "Remove it. If it was 0, set monolock.turn=0s instead.",
          "monolockhandovertime", "Set monolock.turn instead.",
          "monolockstepback", "Remove it. The pause follows from monolock.turn.");

  private final PropertyNames names;
  private final Environment environment;

  public PropertyCheck(PropertyNames names, Environment environment) {
    this.names = names;
    this.environment = environment;
  }

  public void run() {
    StartupRefusedException.throwIfAny(
        ListedProperty.allIn(environment).stream()
            .map(
                property ->
                    ROOT.isAncestorOf(property.name()) ? check(property) : checkPlace(property))
            .flatMap(Optional::stream)
            .sorted(Comparator.comparing(Refusal::cause))
            .toList());
  }

  private Optional<Refusal> check(ListedProperty property) {
    if (isKnown(property)) {
      return Optional.empty();
    }
    String name = property.name().toString();
    String replacement = REMOVED.get(PropertyNames.letters(name));
    if (replacement != null) {
      return Optional.of(new Refusal(property + " has been removed.", replacement));
    }
    Optional<String> suggestion = names.suggestion(name);
    if (property.isVariable()) {
      // Kubernetes adds MONOLOCK_REDIS_PORT for a service that is named monolock-redis.
      suggestion
          .filter(any -> !name.endsWith(".port"))
          .ifPresent(meant -> LOG.warn("Monolock ignores {}. Did you mean {}?", property, meant));
      return Optional.empty();
    }
    Optional<String> enclosing = names.enclosing(property.name());
    if (enclosing.isPresent()) {
      return Optional.of(entryBelow(enclosing.get(), property));
    }
    // Builds and tests have system properties of their own, such as monolock.version.
    if (property.isSystemProperty() && suggestion.isEmpty() && !isInGroup(property.name())) {
      return Optional.empty();
    }
    return Optional.of(
        new Refusal(
            property + " is not a property of Monolock.",
            suggestion
                .filter(meant -> !Binder.get(environment).bind(meant, String.class).isBound())
                .map(PropertyCheck::replaceWith)
                .orElse(
                    "Remove it, or correct its name: Monolock's docs/configuration.md lists all"
                        + " properties. If it is your own property, move it out of monolock.")));
  }

  /**
   * MONOLOCK_KEY_PREFIX is listed as monolock.key.prefix, but also binds to monolock.key-prefix.
   * YAML lists a group whose entries are all commented out as an empty value.
   */
  private boolean isKnown(ListedProperty property) {
    return names
            .spelledLike(property.name().toString())
            .map(ConfigurationPropertyName::of)
            .anyMatch(known -> property.source().getConfigurationProperty(known) != null)
        || (names.isGroup(property.name()) && property.isEmpty());
  }

  private boolean isInGroup(ConfigurationPropertyName name) {
    return name.getNumberOfElements() > 2 && names.isGroup(name.chop(2));
  }

  private static String replaceWith(String name) {
    return "Set " + name + " instead." + (MOVES_LOCKS.matcher(name).matches() ? STOP_FIRST : "");
  }

  /** The entry's own name is not shown, because YAML may have made it from a password. */
  private static Refusal entryBelow(String name, ListedProperty entry) {
    return new Refusal(
        name + " takes a single value, but has a map or list (from " + entry.origin() + ").",
        "Give it one value. In YAML, put a value that starts with a brace or bracket in quotes."
            + (name.endsWith("key-prefix") ? " A key prefix cannot contain braces." : ""));
  }

  /** An application's own property may have the word in its name, so that only gets a warning. */
  private Optional<Refusal> checkPlace(ListedProperty property) {
    if (!isNested(property)) {
      return Optional.empty();
    }
    Refusal refusal =
        new Refusal(
            property + " is nested under another key, where Monolock does not read it.",
            "Move the monolock block to the top level, so that the name starts with \"monolock.\"."
                + STOP_FIRST);
    if (OF_SPRING_BOOT.matcher(property.name().toString()).find()) {
      return Optional.of(refusal);
    }
    LOG.warn("{}", refusal);
    return Optional.empty();
  }

  /**
   * Everything in {@code spring.monolock} is a mistake, except in variables that Kubernetes may
   * have added. Elsewhere, only a Monolock property that is otherwise unset counts.
   */
  private boolean isNested(ListedProperty property) {
    String name = property.name().toString();
    int block = name.indexOf(".monolock.");
    if (block < 0 || OTHER_USE.matcher(name).find()) {
      return false;
    }
    return (name.startsWith("spring.monolock.") && !property.isVariable())
        || names
            .spelledLike(name.substring(block))
            .anyMatch(known -> !Binder.get(environment).bind(known, String.class).isBound());
  }
}
