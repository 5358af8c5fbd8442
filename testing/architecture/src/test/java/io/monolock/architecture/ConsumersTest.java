// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Builds the standalone projects in {@code testing/consumers} against the release artifacts. */
@Tag("thorough")
class ConsumersTest {

  private static final String OLDEST_BOOT = "3.5.16";
  private static final String NEWEST_BOOT = "4.2.0";
  private static final Path TARGET = Path.of("target", "consumers").toAbsolutePath();
  private static final Path REPOSITORY = TARGET.resolve("repository");

  @BeforeAll
  static void prepare() throws Exception {
    Release release = Release.get();
    Release.delete(TARGET);
    Path ours = Path.of("io", "monolock");
    link(Maven.REPOSITORY, ours);
    Files.createSymbolicLink(REPOSITORY.resolve(ours), release.folder);
  }

  /**
   * Mirrors the user's local repository with symbolic links, except for one folder, so that
   * downloads are shared but the test release is never installed there.
   */
  private static void link(Path users, Path without) throws IOException {
    Path folder = Files.createDirectories(REPOSITORY);
    for (Path name : without) {
      try (Stream<Path> entries = Files.list(users)) {
        for (Path entry : entries.filter(entry -> !entry.endsWith(name)).toList()) {
          Files.createSymbolicLink(folder.resolve(entry.getFileName()), entry);
        }
      }
      users = users.resolve(name);
      folder = folder.resolve(name);
      if (!name.equals(without.getFileName())) {
        Files.createDirectories(folder);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {OLDEST_BOOT, "4.0.10", NEWEST_BOOT})
  void springBootServicePassesItsTests(String version) throws Exception {
    buildWithBoot("spring", version);
  }

  /** The Spring Framework of later 4.0 releases cancels the body itself. */
  @Test
  void failedWriteReleasesLockOnEarlierBoot4() throws Exception {
    build(copyForBoot("spring", "4.0.7"), "verify", "-Dtest=FailedWriteTest");
  }

  @ParameterizedTest
  @ValueSource(strings = {OLDEST_BOOT, NEWEST_BOOT})
  void lockedChangesNothingButTheLocking(String version) throws Exception {
    buildWithBoot("advice", version);
  }

  private static Path copyForBoot(String name, String version) throws IOException {
    Path project = copy(name, version);
    Path pom = project.resolve("pom.xml");
    String parent = "<artifactId>spring-boot-starter-parent</artifactId>\n    <version>";
    Files.writeString(
        pom, Files.readString(pom).replaceFirst("(" + parent + ")[^<]+", "$1" + version));
    return project;
  }

  private static void buildWithBoot(String name, String version) throws Exception {
    Path project = copyForBoot(name, version);
    // Spring Boot 3.5 manages Kotlin 1.9, whose compiler needs JDK 21 or older.
    if (version.startsWith("3.") && Runtime.version().feature() > 21) {
      build(project, "verify", "-Dkotlin.version=2.2.21");
    } else {
      build(project, "verify");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = "2.2.0")
  void kotlinServicePassesItsTests(String version) throws Exception {
    build(copy("kotlin", version), "verify", "-Dkotlin.version=" + version);
  }

  @Test
  void ktorServicePassesItsTests() throws Exception {
    build(copy("ktor", ""), "verify");
  }

  @ParameterizedTest
  @ValueSource(strings = {"7.9.0", "7.3.2", "7.0.0", "6.6.0"})
  void reactorServicePassesItsTestsWithLettuce(String version) throws Exception {
    Path project = TARGET.resolve("reactor");
    if (Files.notExists(project)) {
      copy("reactor", "");
      build(project, "test-compile");
    }
    build(project, "surefire:test", "-Dlettuce.version=" + version + ".RELEASE");
  }

  private static void build(Path project, String... arguments) throws Exception {
    Path log = TARGET.resolve(project.getFileName() + "-" + arguments.length + ".log");
    int exit =
        new Maven(project, log)
            .with("-Dmaven.repo.local=" + REPOSITORY)
            .with("-Dmonolock.version=" + Release.VERSION)
            .with("-Dkotlin.compiler.daemon=false")
            .with("-DargLine=-XX:TieredStopAtLevel=1")
            .with(arguments)
            .run();

    assertThat(exit).as(() -> Maven.read(log)).isZero();
  }

  private static Path copy(String name, String version) throws IOException {
    Path from = Pom.ROOT.resolve("testing/consumers").resolve(name);
    Path to = TARGET.resolve(name + version);
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.filter(file -> !file.startsWith(from.resolve("target"))).toList()) {
        Path copy = to.resolve(from.relativize(file).toString());
        if (Files.isDirectory(file)) {
          Files.createDirectories(copy);
        } else {
          Files.copy(file, copy);
        }
      }
    }
    return to;
  }
}
