// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.monolock.store.LockKeys;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.PropertySourceOrigin;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.Environment;
import org.springframework.core.io.Resource;

/**
 * Warns about text properties whose value is probably not what was meant. Any text is valid for
 * them, so nothing else would fail. Only the key prefix is shown, because others may be secret.
 */
final class TextPropertyWarnings {

  private static final Logger LOG = LoggerFactory.getLogger("io.monolock.spring.PropertyWarnings");

  private static final String KEY_PREFIX = "monolock.key-prefix";
  private static final List<String> CONNECTION =
      List.of(
          "monolock.redis.url",
          "monolock.redis.username",
          "monolock.redis.password",
          "monolock.redis.client-name",
          "monolock.redis.ssl.bundle",
          "monolock.redis.sentinel.username",
          "monolock.redis.sentinel.password");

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

  private TextPropertyWarnings() {}

  static void log(Environment environment, Predicate<Environment> usesRedis) {
    check("monolock.metadata", environment);
    if (usesRedis.test(environment)) {
      CONNECTION.forEach(name -> check(name, environment));
      checkKeyPrefix(environment);
    }
  }

  private static void check(String name, Environment environment) {
    try {
      problemOf(name, valueOf(name, environment), environment)
          .ifPresent(problem -> LOG.warn("{} {}", name, problem));
    } catch (BindException circularPlaceholder) {
      LOG.debug("Could not check {}", name); // The property fails later if anything uses it.
    }
  }

  private static void checkKeyPrefix(Environment environment) {
    String prefix = valueOf(KEY_PREFIX, environment);
    String consequence =
        prefix.contains("{")
            ? "A prefix cannot contain braces, and must be the same on all instances."
            : "That becomes part of every key. If that is a mistake, stop all instances before"
                + " correcting it: instances with different prefixes do not exclude each other.";
    problemOf(KEY_PREFIX, prefix, environment)
        .or(() -> strayCharactersIn(prefix))
        .ifPresent(
            problem ->
                LOG.warn(
                    "{} '{}' {} {}", KEY_PREFIX, LockKeys.escaped(prefix), problem, consequence));
  }

  private static Optional<String> strayCharactersIn(String prefix) {
    return PADDING.matcher(prefix).find() || STRAY_CHARACTER.matcher(prefix).find()
        ? Optional.of(
            "starts or ends with whitespace or a quote, or contains a typographic quote, an"
                + " invisible character or a # comment.")
        : Optional.empty();
  }

  private static Optional<String> problemOf(String name, String value, Environment environment) {
    if (UNRESOLVED.matcher(value).find()) {
      return Optional.of(
          "has an unresolved placeholder, which stays in the value. Define the variable, or give it a"
              + " default as in ${NAME:default}.");
    }
    return find(name, environment)
        .filter(
            property ->
                withReferenced(property, environment).anyMatch(TextPropertyWarnings::isConverted))
        .map(
            property ->
                "differs from what was written, because YAML read it as a number or boolean. Put"
                    + " the value in quotes.");
  }

  private static String valueOf(String name, Environment environment) {
    return Binder.get(environment).bind(name, String.class).orElseGet(() -> "");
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
        && writtenText(property).filter(text -> !text.equals(value.toString())).isPresent();
  }

  private static Optional<String> writtenText(ConfigurationProperty property) {
    Origin origin = property.getOrigin();
    while (origin instanceof PropertySourceOrigin wrapper) {
      origin = wrapper.getOrigin();
    }
    if (!(origin instanceof TextResourceOrigin text)) {
      return Optional.empty();
    }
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
      return Optional.empty(); // A warning must not prevent startup.
    }
  }
}
