// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.monolock.spring.checks.refusal.Refusal;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import io.monolock.store.LockKeys;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.Environment;
import org.springframework.core.io.Resource;

/**
 * Refuses a key prefix that is evidently not what its author meant. Any text is a valid prefix, but
 * the locks would not exclude those of a service that has the intended one.
 */
public final class KeyPrefixCheck {

  private static final String KEY_PREFIX = "monolock.key-prefix";

  private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{([^${}:]+)[^${}]*}");

  /** A placeholder of Spring or of Kubernetes. */
  private static final Pattern UNRESOLVED = Pattern.compile("\\$(\\{[^}]+}|\\(\\w+\\))");

  private static final Pattern YAML_SCALAR = Pattern.compile("[^\\s,}\\]]+");
  private static final Pattern PADDING = Pattern.compile("^[\\h\\v\"'`´]|[\\h\\v\"'`´]\\z");

  /**
   * Read with the wrong encoding, a typographic quote yields a control or replacement character.
   */
  private static final Pattern STRAY_CHARACTER =
      Pattern.compile("[\\p{Pi}\\p{Pf}„‚＂＇\\p{Cc}\\p{Cf}\\uFFFD]|\\h#");

  private KeyPrefixCheck() {}

  public static void run(Environment environment) {
    String prefix = Binder.get(environment).bind(KEY_PREFIX, String.class).orElseGet(() -> "");
    List<Refusal> refusals = new ArrayList<>();
    if (UNRESOLVED.matcher(prefix).find()) {
      refusals.add(
          refusal(
              prefix,
              "has an unresolved placeholder.",
              "Define the variable, or write ${NAME:default} to give it a default."));
    }
    if (PADDING.matcher(prefix).find() || STRAY_CHARACTER.matcher(prefix).find()) {
      refusals.add(
          refusal(
              prefix,
              "starts or ends with whitespace or a quote, or contains a typographic quote, an"
                  + " invisible character or a # comment.",
              "Remove those characters."));
    }
    if (find(KEY_PREFIX, environment).stream()
        .flatMap(property -> withReferenced(property, environment))
        .anyMatch(KeyPrefixCheck::isConverted)) {
      refusals.add(
          refusal(
              prefix,
              "differs from what was written, because YAML read it as a number or boolean.",
              "Put the value in quotes."));
    }
    StartupRefusedException.throwIfAny(refusals);
  }

  private static Refusal refusal(String prefix, String problem, String fix) {
    return new Refusal(
        KEY_PREFIX + " '" + LockKeys.escaped(prefix) + "' " + problem,
        fix
            + " If instances run with this prefix, stop all instances first, because old and new"
            + " ones would not exclude each other. To keep it, set it on your own LockStore bean"
            + " instead.");
  }

  /** Returns a property and those that its placeholders name. */
  private static Stream<ConfigurationProperty> withReferenced(
      ConfigurationProperty property, Environment environment) {
    return Stream.concat(
        Stream.of(property),
        PLACEHOLDER
            .matcher(property.getValue().toString())
            .results()
            .flatMap(placeholder -> find(placeholder.group(1), environment).stream()));
  }

  private static Optional<ConfigurationProperty> find(String name, Environment environment) {
    ConfigurationPropertyName canonical = ConfigurationPropertyName.adapt(name, '.');
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      ConfigurationProperty property = source.getConfigurationProperty(canonical);
      if (property != null) {
        return Optional.of(property);
      }
    }
    return Optional.empty();
  }

  /** Returns whether the value's text differs from the file's, as 8 does from 010. */
  private static boolean isConverted(ConfigurationProperty property) {
    Object value = property.getValue();
    return (value instanceof Number || value instanceof Boolean)
        && ListedProperty.placeOf(property)
            .flatMap(KeyPrefixCheck::writtenText)
            .filter(text -> !text.equals(value.toString()))
            .isPresent();
  }

  private static Optional<String> writtenText(TextResourceOrigin text) {
    Resource file = text.getResource();
    TextResourceOrigin.Location start = text.getLocation();
    if (file == null || start == null) {
      return Optional.empty();
    }
    try {
      String line =
          file.getContentAsString(UTF_8).lines().skip(start.getLine()).findFirst().orElse("");
      Matcher scalar = YAML_SCALAR.matcher(line);
      return start.getColumn() < line.length() && scalar.find(start.getColumn())
          ? Optional.of(scalar.group())
          : Optional.empty();
    } catch (IOException | IllegalStateException unreadableOrReadOnce) {
      return Optional.empty(); // The prefix may well be correct.
    }
  }
}
