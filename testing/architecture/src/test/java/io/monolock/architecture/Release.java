// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Comparator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A release to a stub of the Central Portal, built once for all tests. It runs in a copy of the
 * project, because other modules use this build's output. The copy includes the compiled classes.
 */
final class Release {

  static final String VERSION = "1.2.3";
  static final String URL = "https://example.org/monolock";
  static final String SCM = "https://example.org/monolock.git";

  private static final Path TARGET = Path.of("target", "release").toAbsolutePath();
  private static final Path SOURCES = TARGET.resolve("sources");
  private static final Path REPOSITORY = TARGET.resolve("repository");

  private static Release instance;

  final SigningKey key;

  /** Contains one folder per artifact. */
  final Path folder = REPOSITORY.resolve("io/monolock");

  private Release(SigningKey key) {
    this.key = key;
  }

  static synchronized Release get() throws Exception {
    if (instance == null) {
      Release release = new Release(SigningKey.create());
      delete(TARGET);
      copySources();
      try (StubPortal portal = new StubPortal(REPOSITORY)) {
        release.publishTo(portal);
      }
      instance = release;
    }
    return instance;
  }

  private void publishTo(StubPortal portal) throws Exception {
    Path log = TARGET.resolve("release.log");
    int exit =
        mvn(
            log,
            "-Prelease,central",
            "--builder=singlethreaded",
            "--settings=" + settings(),
            "deploy",
            "-pl",
            // As in a full build, the last module is one that must not be published.
            String.join(",", Pom.publishedModules()) + ",examples",
            "-am",
            "-DskipTests",
            "-Dmaven.main.skip=true",
            "-Dmaven.install.skip=true",
            "-Drevision=" + VERSION,
            "-Drelease.url=" + URL,
            "-Drelease.scm=" + SCM,
            "-DcentralBaseUrl=" + portal.url());
    assertThat(exit).as(() -> Maven.read(log)).isZero();
  }

  /** Returns the release's settings, with any mirrors and proxies that this build depends on. */
  private static Path settings() throws IOException {
    Path own = Path.of(System.getProperty("user.home"), ".m2", "settings.xml");
    String network =
        Pattern.compile("(?s)<(mirrors|proxies)>.*?</\\1>")
            .matcher(
                Files.exists(own) ? Files.readString(own).replaceAll("(?s)<!--.*?-->", "") : "")
            .results()
            .map(MatchResult::group)
            .collect(Collectors.joining());
    String settings = Files.readString(SOURCES.resolve(".ci/central-settings.xml"));
    return Files.writeString(
        TARGET.resolve("settings.xml"), settings.replace("</settings>", network + "</settings>"));
  }

  /** Runs Maven in the copy of the project. */
  int mvn(Path log, String... arguments) throws Exception {
    return new Maven(SOURCES, log)
        .with("-T", "2")
        .with("-Dmaven.repo.local=" + Maven.REPOSITORY)
        .with(arguments)
        .run(key);
  }

  Path log(String name) {
    return TARGET.resolve(name);
  }

  static void delete(Path folder) throws IOException {
    if (Files.exists(folder)) {
      try (Stream<Path> files = Files.walk(folder)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  private static void copySources() throws IOException {
    Path root = Pom.ROOT.toRealPath();
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path folder, BasicFileAttributes attributes)
              throws IOException {
            if (isExcluded(root.relativize(folder))) {
              return FileVisitResult.SKIP_SUBTREE;
            }
            Files.createDirectories(SOURCES.resolve(root.relativize(folder)));
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Path path = root.relativize(file);
            if (!isExcluded(path)) {
              Files.copy(file, SOURCES.resolve(path), StandardCopyOption.COPY_ATTRIBUTES);
            }
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /** Test sources are not copied: core's test jar is built from the compiled classes. */
  private static boolean isExcluded(Path path) {
    return path.endsWith(".git")
        || path.endsWith("src/test")
        || path.getParent() != null
            && path.getParent().endsWith("target")
            && !path.endsWith("classes")
            && !path.endsWith("core/target/test-classes");
  }
}
