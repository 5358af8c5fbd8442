// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;

/** Reads configuration examples from the manual. */
public final class Manual {
  private Manual() {}

  /** Returns the first code block in a language after a heading. */
  public static String block(String page, String heading, String language) throws IOException {
    String text = Files.readString(Path.of("../docs", page));
    String section = text.substring(text.indexOf("# " + heading + "\n"));
    return section.split("```" + language + "\n", 2)[1].split("```", 2)[0];
  }

  public static ApplicationContextInitializer<ConfigurableApplicationContext> properties(
      String yaml) throws IOException {
    PropertySource<?> source = load(yaml);
    return context -> context.getEnvironment().getPropertySources().addLast(source);
  }

  /** Parses one YAML document as Spring Boot does. */
  public static PropertySource<?> load(String yaml) throws IOException {
    var resource = new ByteArrayResource(yaml.getBytes(UTF_8));
    var documents = new YamlPropertySourceLoader().load("yaml", resource);
    assertThat(documents).as("YAML documents").hasSize(1);
    return documents.get(0);
  }
}
