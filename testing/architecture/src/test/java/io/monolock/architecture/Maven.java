// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs the Maven installation and the JDK of this build, without this build's settings. */
final class Maven {

  /** The local repository of this build. */
  static final Path REPOSITORY = Path.of(System.getProperty("maven.repo.local"));

  private final Path folder;
  private final Path log;
  private final List<String> command = new ArrayList<>();

  Maven(Path folder, Path log) {
    this.folder = folder;
    this.log = log;
    command.add(Path.of(System.getProperty("maven.home"), "bin", "mvn").toString());
    command.addAll(List.of("-B", "-ntp"));
  }

  Maven with(String... arguments) {
    command.addAll(List.of(arguments));
    return this;
  }

  int run() throws IOException, InterruptedException {
    return run(Map.of());
  }

  int run(SigningKey key) throws IOException, InterruptedException {
    return run(
        Map.of(
            "MAVEN_GPG_KEY",
            key.armored(),
            "CENTRAL_USERNAME",
            StubPortal.USERNAME,
            "CENTRAL_PASSWORD",
            StubPortal.PASSWORD));
  }

  private int run(Map<String, String> environment) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(folder.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
    builder
        .environment()
        .keySet()
        .removeAll(List.of("MAVEN_GPG_PASSPHRASE", "MAVEN_BASEDIR", "MAVEN_PROJECTBASEDIR"));
    builder.environment().putAll(environment);
    Process maven = builder.start();
    try {
      assertThat(maven.waitFor(10, MINUTES)).as("mvn exits in time").isTrue();
      return maven.exitValue();
    } finally {
      maven.destroyForcibly();
    }
  }

  String output() {
    return read(log);
  }

  static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }
}
