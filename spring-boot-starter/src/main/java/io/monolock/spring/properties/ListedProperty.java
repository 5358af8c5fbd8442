// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import io.monolock.internal.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.PropertySourceOrigin;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** A property name and a source that lists it. */
record ListedProperty(ConfigurationPropertyName name, ConfigurationPropertySource source) {

  static List<ListedProperty> allIn(Environment environment) {
    List<ListedProperty> found = new ArrayList<>();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names) {
        names.forEach(name -> found.add(new ListedProperty(name, source)));
      }
    }
    return found;
  }

  /** Returns the place in a file that a property comes from, if Spring Boot has recorded it. */
  private static Optional<TextResourceOrigin> placeOf(ConfigurationProperty property) {
    Origin origin = property.getOrigin();
    while (origin instanceof PropertySourceOrigin wrapper) {
      origin = wrapper.getOrigin();
    }
    return origin instanceof TextResourceOrigin place ? Optional.of(place) : Optional.empty();
  }

  boolean isVariable() {
    return source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
  }

  boolean isSystemProperty() {
    return sourceName().equals(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME);
  }

  boolean isEmpty() {
    ConfigurationProperty property = source.getConfigurationProperty(name);
    return property == null
        || property.getValue().equals("")
        || property.getValue().equals(Map.of());
  }

  /** Names the file and line, or else the source. Other origins can quote a secret map key. */
  String origin() {
    return Optional.ofNullable(source.getConfigurationProperty(name))
        .flatMap(ListedProperty::placeOf)
        .map(TextResourceOrigin::toString)
        .orElseGet(() -> "property source '" + sourceName() + "'");
  }

  private String sourceName() {
    return source.getUnderlyingSource() instanceof PropertySource<?> named ? named.getName() : "";
  }

  @Override
  public String toString() {
    return Text.escaped(name.toString()) + " (from " + origin() + ")";
  }
}
