// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The starter starts and acquires a lock with and without each optional dependency. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class OptionalDependenciesTest {

  private static final String KOTLIN = "kotlin.Unit";
  private static final String ACTUATOR =
      "org.springframework.boot.actuate.endpoint.annotation.Endpoint";
  private static final String HEALTH =
      "org.springframework.boot.health.contributor.ReactiveHealthIndicator";
  private static final String METRICS = "io.micrometer.core.instrument.MeterRegistry";
  private static final String WEBFLUX = "org.springframework.web.reactive.DispatcherHandler";
  private static final String SPRING_DATA =
      "org.springframework.data.redis.connection.RedisConnectionFactory";

  @TempDir Path folder;

  /**
   * Each row removes the JARs whose names contain its pattern, and names the class that must then
   * be missing. This row leaves the class path of an application that has only the starter.
   */
  @Timeout(300)
  @ParameterizedTest
  @CsvSource({
    "kotlin|micrometer-(core|metrics)|jackson|reactor-(netty|test)|blockhound|spring-(web|tx|data|test|oxm)"
        + "|spring-security|context-propagation|aspectj|mockito"
        + "|jedis|tomcat|servlet|spring-jdbc|spring-boot-(?!\\d|autoconfigure|starter-\\d|starter-logging), all"
  })
  void starterLocksWithoutOptionalDependencies(String jars, String missingClass, RedisServer server)
      throws Exception {
    List<String> all = List.of(KOTLIN, ACTUATOR, HEALTH, METRICS, WEBFLUX, SPRING_DATA);

    String output = run(jars, server, all);

    assertThat(output).contains("worked under a lock", "ended well");
    for (String type : all) {
      if ("all".equals(missingClass) || type.equals(missingClass)) {
        assertThat(output).contains(type + " false");
      } else if (missingClass == null) {
        assertThat(output).contains(type + " true");
      }
    }
  }

  @Timeout(300)
  @ParameterizedTest
  @CsvSource({
    "nothing-at-all, ",
    "kotlin, " + KOTLIN,
    "actuator, " + ACTUATOR,
    "spring-boot-health, " + HEALTH,
    "micrometer-(core|metrics)|micrometer-metrics|actuator, " + METRICS,
    "spring-(webflux|boot-webflux), " + WEBFLUX,
    "spring-(boot-)?data, " + SPRING_DATA
  })
  void starterLocksWithoutOneOptionalDependency(
      String jars, String missingClass, RedisServer server) throws Exception {
    starterLocksWithoutOptionalDependencies(jars, missingClass, server);
  }

  private String run(String withoutJars, RedisServer server, List<String> classes)
      throws IOException, InterruptedException {
    Pattern without = Pattern.compile(withoutJars);
    String classPath =
        Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(entry -> !without.matcher(Path.of(entry).getFileName().toString()).find())
            .collect(Collectors.joining(File.pathSeparator));
    Path output = folder.resolve("output");
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    List<String> command =
        new ArrayList<>(
            List.of(
                java.toString(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath));
    command.add(MinimalApplication.class.getName());
    command.add(server.uri());
    command.addAll(classes);
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(240, TimeUnit.SECONDS)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    return Files.readString(output, StandardCharsets.UTF_8);
  }
}
