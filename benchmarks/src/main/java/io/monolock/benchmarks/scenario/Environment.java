// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Properties;

/** Describes the date, hardware and software versions of a run. */
final class Environment {

  private Environment() {}

  static String describe(String redisVersion) {
    return "measured on %s on %s (%s cores), %s, JDK %s, Redis %s, Lettuce %s, Redisson %s."
        .formatted(
            LocalDate.now(ZoneOffset.UTC),
            processor(),
            Runtime.getRuntime().availableProcessors(),
            System.getProperty("os.name"),
            System.getProperty("java.version"),
            redisVersion,
            version("io.lettuce/lettuce-core"),
            version("org.redisson/redisson"));
  }

  private static String version(String artifact) {
    Properties properties = new Properties();
    try (InputStream in =
        Environment.class.getResourceAsStream("/META-INF/maven/" + artifact + "/pom.properties")) {
      if (in != null) {
        properties.load(in);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return properties.getProperty("version", "(unknown version)");
  }

  private static String processor() {
    String architecture = System.getProperty("os.arch");
    try {
      return Files.readAllLines(Path.of("/proc/cpuinfo")).stream()
          .filter(line -> line.startsWith("model name"))
          .map(line -> line.substring(line.indexOf(':') + 1).strip())
          .findFirst()
          .orElse(architecture);
    } catch (IOException e) {
      return architecture;
    }
  }
}
