// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The conditions under which the release script publishes, with a stub in place of Maven. */
@Tag("thorough")
@Tag("full")
class ReleaseScriptTest {

  private static final String UPLOAD = "-DskipUpload=false";

  private final Map<String, String> environment =
      new HashMap<>(
          Map.of(
              "PROJECT_URL",
              Release.URL,
              "CENTRAL_USERNAME",
              "secret",
              "CENTRAL_PASSWORD",
              "secret",
              "MAVEN_GPG_KEY",
              "secret"));

  @TempDir Path project;

  @BeforeEach
  void createProject() throws Exception {
    Files.createDirectories(project.resolve("target"));
    Files.copy(
        Pom.ROOT.resolve(".ci/release"),
        Files.createDirectories(project.resolve(".ci")).resolve("release"));
    Files.writeString(project.resolve("pom.xml"), "<revision>2.0.0-SNAPSHOT</revision>\n");
    Files.createDirectories(project.resolve("docs"));
    Files.writeString(project.resolve("README.md"), "2.0.0");
    Files.writeString(project.resolve("docs/getting-started.md"), "2.0.0");
    buildWith("echo same > target/monolock-core-2.0.0.jar");
  }

  private void buildWith(String command) throws Exception {
    Path maven = Files.writeString(project.resolve("mvn"), "#!/bin/sh\necho \"$*\"\n" + command);
    assertThat(maven.toFile().setExecutable(true)).isTrue();
  }

  private String release(String tag, int exitCode) throws Exception {
    return run(exitCode, "bash", ".ci/release", tag, "--publish");
  }

  private String run(int exitCode, String... command) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().clear();
    builder.environment().putAll(environment);
    builder.environment().put("PATH", project + ":" + System.getenv("PATH"));
    Process script = builder.directory(project.toFile()).redirectErrorStream(true).start();
    String output = new String(script.getInputStream().readAllBytes(), UTF_8);
    assertThat(script.waitFor()).as(output).isEqualTo(exitCode);
    assertThat(output).doesNotContain("secret");
    return output;
  }

  @Test
  void matchingTagPublishesThePomsVersion() throws Exception {
    assertThat(release("v2.0.0", 0))
        .contains("-Drevision=2.0.0 ", "--builder singlethreaded", UPLOAD);
  }

  @Test
  void mismatchedTagIsRejected() throws Exception {
    assertThat(release("v2.0.1", 1)).contains("v2.0.1", "Use v2.0.0").doesNotContain(UPLOAD);
  }

  @ParameterizedTest
  @ValueSource(strings = {"README.md", "docs/getting-started.md"})
  void pageThatNamesSnapshotStopsTheRelease(String page) throws Exception {
    Files.writeString(project.resolve(page), "2.0.0-SNAPSHOT");

    assertThat(release("v2.0.0", 1)).contains("Name the version 2.0.0").doesNotContain(UPLOAD);
  }

  @Test
  void missingSecretIsNamed() throws Exception {
    environment.put("CENTRAL_PASSWORD", "");

    assertThat(release("v2.0.0", 1)).contains("CENTRAL_PASSWORD").doesNotContain(UPLOAD);
  }

  @Test
  void jarThatDiffersBetweenBuildsStopsTheRelease() throws Exception {
    buildWith("echo more >> target/monolock-core-2.0.0.jar");

    assertThat(release("v2.0.0", 1)).contains("monolock-core-2.0.0.jar").doesNotContain(UPLOAD);
  }

  @Test
  void rehearsalNeedsNoTokenAndUploadsNothing() throws Exception {
    environment.remove("CENTRAL_PASSWORD");

    assertThat(run(0, "bash", ".ci/release", "v2.0.0").lines())
        .filteredOn(line -> line.contains("deploy"))
        .singleElement()
        .asString()
        .contains("-DskipUpload=true");
  }

  @Test
  void buildWithoutJarsStopsTheRelease() throws Exception {
    buildWith("true");

    assertThat(release("v2.0.0", 1)).contains("no jars").doesNotContain(UPLOAD);
  }
}
