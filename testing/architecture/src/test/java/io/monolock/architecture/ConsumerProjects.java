// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Builds copies of the standalone projects in {@code testing/consumers}. */
final class ConsumerProjects {

  /** Spring Boot 3.5.0 manages an older Lettuce, and needs this pin. */
  static final String OLDEST_LETTUCE = "-Dlettuce.version=6.6.0.RELEASE";

  private static final Path GROUP = Path.of("io", "monolock");

  private final Path target;
  private final Path repository;
  private final String version;

  private ConsumerProjects(String name, String version) throws IOException {
    this.target = Path.of("target", name).toAbsolutePath();
    this.repository = target.resolve("repository");
    this.version = version;
    Release.delete(target);
    linkLocalRepository();
  }

  /** The projects get the artifacts of a release. */
  static ConsumerProjects of(Release release) throws IOException {
    ConsumerProjects projects = new ConsumerProjects("consumers", Release.VERSION);
    Files.createSymbolicLink(projects.repository.resolve(GROUP), release.folder);
    return projects;
  }

  /** The projects get the jars and poms that this build has packaged. */
  static ConsumerProjects ofThisBuild(String folder) throws IOException {
    String version = Pom.of(Pom.flattened("core")).text("/project/version");
    ConsumerProjects projects = new ConsumerProjects(folder, version);
    for (String module : Pom.publishedModules()) {
      projects.install(module);
    }
    return projects;
  }

  private void install(String module) throws IOException {
    Pom pom = Pom.ofModule(module);
    String name = pom.artifact() + "-" + version;
    Path from = Pom.ROOT.resolve(module);
    Path to =
        Files.createDirectories(repository.resolve(GROUP).resolve(pom.artifact()).resolve(version));
    Files.copy(Pom.flattened(module), to.resolve(name + ".pom"));
    if (!pom.texts("/project/packaging").contains("pom")) {
      Path jar = from.resolve("target").resolve(name + ".jar");
      assertThat(jar).as("This test needs packaged modules; run it with mvn verify").exists();
      Files.copy(jar, to.resolve(jar.getFileName()));
    }
  }

  /**
   * Mirrors the user's local repository with symbolic links, except for Monolock's group, so that
   * downloads are shared but nothing is installed there.
   */
  private void linkLocalRepository() throws IOException {
    Path users = Maven.REPOSITORY;
    Path folder = repository;
    for (Path name : GROUP) {
      Files.createDirectories(folder);
      try (Stream<Path> entries = Files.list(users)) {
        for (Path entry : entries.filter(entry -> !entry.endsWith(name)).toList()) {
          Files.createSymbolicLink(folder.resolve(entry.getFileName()), entry);
        }
      }
      users = users.resolve(name);
      folder = folder.resolve(name);
    }
  }

  /** Copies a project into a new folder, and returns that folder. */
  Path copy(String name) throws IOException {
    Path from = Pom.ROOT.resolve("testing/consumers").resolve(name);
    Path to = Files.createTempDirectory(target, name + "-");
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

  /** Runs the tests of a Spring Boot project under the parent of that Boot version. */
  void verifyWithBoot(String name, String boot, String... arguments) throws Exception {
    assertSucceeds(withBoot(name, boot).with(arguments));
  }

  /** The oldest Spring Boot also gets the oldest Kotlin. */
  Maven withBoot(String name, String boot) throws IOException {
    Path project = copy(name);
    Path pom = project.resolve("pom.xml");
    String parent = "<artifactId>spring-boot-starter-parent</artifactId>\n    <version>";
    Files.writeString(
        pom, Files.readString(pom).replaceFirst("(" + parent + ")[^<]+", "$1" + boot));
    Maven maven = maven(project).with("verify");
    // The Kotlin compiler of Spring Boot 3 does not run on later JDKs.
    boolean needsKotlinPin =
        boot.equals("3.5.0") || (boot.startsWith("3.") && Runtime.version().feature() > 21);
    return needsKotlinPin ? maven.with(oldestKotlin()) : maven;
  }

  /** Selects the oldest supported Kotlin whose compiler runs on this JDK. */
  static String oldestKotlin() {
    int jdk = Runtime.version().feature();
    return "-Dkotlin.version=" + (jdk < 21 ? "1.9.0" : jdk == 21 ? "1.9.25" : "2.2.21");
  }

  void build(Path project, String... arguments) throws Exception {
    assertSucceeds(maven(project).with(arguments));
  }

  private Maven maven(Path project) throws IOException {
    return new Maven(project, Files.createTempFile(project, "build-", ".log"))
        .with("-Dmaven.repo.local=" + repository)
        .with("-Dmonolock.version=" + version)
        .with("-Dkotlin.compiler.daemon=false")
        .with("-DargLine=-XX:TieredStopAtLevel=1");
  }

  private static void assertSucceeds(Maven maven) throws Exception {
    assertThat(maven.run()).as(maven::output).isZero();
  }
}
