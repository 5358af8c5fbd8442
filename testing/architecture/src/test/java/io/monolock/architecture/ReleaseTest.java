// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static io.monolock.architecture.Release.SCM;
import static io.monolock.architecture.Release.URL;
import static io.monolock.architecture.Release.VERSION;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.bouncycastle.openpgp.PGPException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the contents of a release. */
@Tag("thorough")
@Tag("full")
class ReleaseTest {

  private static Release release;

  @BeforeAll
  static void release() throws Exception {
    release = Release.get();
  }

  static Stream<String> jars() {
    return Pom.publishedModules().stream()
        .map(folder -> Pom.ofModule(folder).artifact())
        .filter(artifact -> !artifact.equals("monolock-bom"));
  }

  static Stream<String> artifacts() {
    return Stream.concat(jars(), Stream.of("monolock-bom"));
  }

  @Test
  void releaseContainsExactlyThePublishedArtifacts() {
    assertThat(list(release.folder))
        .containsExactlyInAnyOrderElementsOf(artifacts().toList())
        .hasSize(12);
  }

  @ParameterizedTest
  @MethodSource("jars")
  void publishesClassesSourcesAndJavadocOfEachModule(String artifact) {
    assertThat(signedFiles(artifact))
        .containsOnlyOnce(".pom", ".jar", "-sources.jar", "-javadoc.jar")
        .isSubsetOf(".pom", ".jar", "-sources.jar", "-javadoc.jar", "-tests.jar");
  }

  @Test
  void publishesThePomOfTheBom() {
    assertThat(signedFiles("monolock-bom")).containsExactly(".pom");
  }

  @ParameterizedTest
  @MethodSource("artifacts")
  void everyFileHasSignatureAndChecksums(String artifact) throws IOException, PGPException {
    Path folder = release.folder.resolve(artifact).resolve(VERSION);
    for (String suffix : signedFiles(artifact)) {
      String file = artifact + "-" + VERSION + suffix;
      assertThat(release.key.hasSigned(folder.resolve(file), folder.resolve(file + ".asc")))
          .isTrue();
      assertThat(folder.resolve(file + ".md5")).exists();
      assertThat(folder.resolve(file + ".sha1")).exists();
    }
  }

  @ParameterizedTest
  @MethodSource("artifacts")
  void pomsAreComplete(String artifact) {
    Path file = file(artifact, ".pom");
    Pom pom = Pom.of(file);

    assertThat(Maven.read(file).replace("${project.version}", VERSION))
        .doesNotContain("${", "SNAPSHOT");
    assertThat(pom.texts("/project/parent")).isEmpty();
    assertThat(pom.text("/project/name")).startsWith("Monolock");
    assertThat(pom.text("/project/description")).isNotEmpty();
    assertThat(pom.text("/project/url")).isEqualTo(URL);
    assertThat(pom.text("/project/licenses/license/name")).isEqualTo("Apache-2.0");
    assertThat(pom.text("/project/licenses/license/url")).startsWith("https://");
    assertThat(pom.text("/project/developers/developer/name")).isNotEmpty();
    assertThat(pom.text("/project/developers/developer/organization")).isEqualTo("Monolock");
    assertThat(pom.text("/project/developers/developer/organizationUrl")).isEqualTo(URL);
    assertThat(pom.text("/project/scm/url")).isEqualTo(SCM);
    assertThat(pom.text("/project/scm/connection")).isEqualTo("scm:git:" + SCM);
    assertThat(pom.text("/project/scm/developerConnection")).isEqualTo("scm:git:" + SCM);
  }

  @ParameterizedTest
  @MethodSource("jars")
  void sourcesAndJavadocAreNotEmpty(String artifact) throws IOException {
    assertThat(entries(file(artifact, "-sources.jar")))
        .anyMatch(name -> name.matches(".*\\.(java|kt)"));
    assertThat(entries(file(artifact, "-javadoc.jar")))
        .contains("index.html")
        .noneMatch(name -> name.contains("io/monolock/engine/"))
        .anyMatch(name -> name.matches("(.*/)?io/monolock/.*\\.html"));
  }

  static Stream<Path> jarFiles() {
    return jars()
        .flatMap(
            artifact ->
                signedFiles(artifact).stream()
                    .filter(suffix -> suffix.endsWith(".jar"))
                    .map(suffix -> file(artifact, suffix)));
  }

  @ParameterizedTest
  @MethodSource("jarFiles")
  void jarContainsTheLicense(Path jar) throws IOException {
    try (FileSystem content = FileSystems.newFileSystem(jar)) {
      assertThat(content.getPath("META-INF/LICENSE"))
          .hasSameBinaryContentAs(Pom.ROOT.resolve("LICENSE"));
    }
  }

  /** The release script compares two whole builds, which is too slow for every commit. */
  @ParameterizedTest
  @MethodSource("jarFiles")
  void jarEntriesHaveTheFixedTimestamp(Path jar) throws IOException {
    String timestamp = Pom.ofModule(".").text("/project/properties/project.build.outputTimestamp");
    try (JarFile file = new JarFile(jar.toFile())) {
      assertThat(file.stream().map(JarEntry::getTimeLocal).distinct())
          .containsExactly(OffsetDateTime.parse(timestamp).toLocalDateTime());
    }
  }

  @Test
  void parallelBuildCannotPublish() throws Exception {
    Path log = release.log("parallel.log");

    assertThat(release.mvn(log, "-Pcentral", "-N", "validate")).isNotZero();
    assertThat(Maven.read(log)).contains("Add --builder singlethreaded");
  }

  @Test
  void releaseWithoutUrlsNamesMissingProperties() throws Exception {
    Path log = release.log("no-addresses.log");

    assertThat(release.mvn(log, "-Prelease", "-N", "validate")).isNotZero();
    assertThat(Maven.read(log)).contains("-Drelease.url=https://...", "-Drelease.scm=https://...");
  }

  /** Returns the suffixes of an artifact's files, except signatures and checksums. */
  private static List<String> signedFiles(String artifact) {
    return list(release.folder.resolve(artifact).resolve(VERSION)).stream()
        .filter(name -> !name.matches(".*\\.(asc|md5|sha1|sha256|sha512)"))
        .map(name -> name.substring((artifact + "-" + VERSION).length()))
        .toList();
  }

  private static Path file(String artifact, String suffix) {
    return release
        .folder
        .resolve(artifact)
        .resolve(VERSION)
        .resolve(artifact + "-" + VERSION + suffix);
  }

  private static List<String> entries(Path jar) throws IOException {
    try (JarFile file = new JarFile(jar.toFile())) {
      return file.stream().map(entry -> entry.getName()).toList();
    }
  }

  private static List<String> list(Path folder) {
    try (Stream<Path> files = Files.list(folder)) {
      return files.map(path -> path.getFileName().toString()).toList();
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }
}
