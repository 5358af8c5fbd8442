// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.SpringApplication;
import org.springframework.context.support.GenericApplicationContext;

class VersionCheckTest {

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {"3.5.0", "4.0.7", "4.10.0-SNAPSHOT"})
  void supportedBootVersionsPass(String version) {
    assertThatCode(() -> VersionCheck.checkBoot(version)).doesNotThrowAnyException();
  }

  @ParameterizedTest
  @ValueSource(strings = {"2.7.18", "3.4.5", "5.0.0"})
  void otherBootVersionsFail(String version) {
    assertThatThrownBy(() -> VersionCheck.checkBoot(version))
        .hasMessageContainingAll("Spring Boot 3.5 or 4.x", version + ". Use", "Lettuce 6.6");
  }

  @Test
  void checkIsRegisteredAsInitializer() {
    assertThat(new SpringApplication().getInitializers())
        .hasAtLeastOneElementOfType(VersionCheck.class);
  }

  @ParameterizedTest
  @CsvSource({
    "lettuce-core-6.5.5.RELEASE.jar, lettuce-core 6.6, property lettuce.version",
    "reactor-core-3.6.18.jar, reactor-core 3.7, property reactor-bom.version"
  })
  void oldLibrariesFail(String jar, String required, String fix) {
    assertThatThrownBy(() -> check(jar)).hasMessageContainingAll(required, fix);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "lettuce-core-6.6.0.RELEASE.jar",
        "lettuce-core-7.0.0.RELEASE.jar",
        "reactor-core-3.10.2.jar",
        "shaded-1.0.jar"
      })
  void newerAndShadedLibrariesPass(String jar) {
    assertThatCode(() -> check(jar)).doesNotThrowAnyException();
  }

  private void check(String name) throws IOException {
    Path file = folder.resolve(name);
    try (var jar = new JarOutputStream(Files.newOutputStream(file))) {
      for (String type : List.of("io/lettuce/core/RedisClient", "reactor/core/publisher/Mono")) {
        jar.putNextEntry(new JarEntry(type + ".class"));
      }
    }
    try (var loader = new URLClassLoader(new URL[] {file.toUri().toURL()}, null);
        var context = new GenericApplicationContext()) {
      context.setClassLoader(loader);
      new VersionCheck().initialize(context);
    }
  }
}
