// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** The Kotlin adapter must not depend on versions newer than the oldest that it supports. */
class KotlinVersionsTest {

  private final Pom parent = Pom.ofModule(".");

  /** The flattened POM is the one that is published. */
  private final Pom adapter = Pom.of(Pom.flattened("kotlin-coroutines-adapter"));

  private String versionOf(String artifact) {
    return adapter.text(
        "/project/dependencies/dependency[artifactId='%s']/version".formatted(artifact));
  }

  @Test
  void adapterDependsOnOldestSupportedVersions() {
    String language = parent.text("/project/properties/kotlin.language");

    assertThat(versionOf("kotlin-stdlib")).isEqualTo("1.9.25");
    assertThat(language).as("the newest metadata that Kotlin 1.9 reads").isEqualTo("2.0");
    assertThat(versionOf("kotlinx-coroutines-reactor")).isEqualTo("1.8.1");
  }
}
