// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.test.ClassPath;
import io.monolock.test.RedisServer;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplicationAotProcessor;

/** Runs the shop with Spring's AOT-generated code, as a native image does. */
@Tag("thorough")
class AotShopTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final Pattern STARTED_MESSAGE = Pattern.compile("The shop is open at (\\S+)");

  @TempDir private Path folder;

  @Test
  void aotProcessedShopSellsSeatsAndRespectsLocks() throws Exception {
    try (RedisServer redis = RedisServer.start()) {
      String settings = "--spring.data.redis.url=" + redis.uri();
      runAotProcessor(settings);
      compile();

      Process shop =
          java(
              List.of("-Dspring.aot.enabled=true"),
              folder.resolve("classes") + File.pathSeparator + ClassPath.ofThisProgram(),
              TicketShop.class,
              settings,
              "--server.port=0");
      try {
        String address = awaitAddress();
        assertThat(log()).contains("Starting AOT-processed TicketShop");
        for (String boxOffice : List.of("annotated", "functional", "suspend")) {
          assertThat(postAndGetStatus(address + "/" + boxOffice + "/hamlet/ann")).isEqualTo(200);
        }
        redis.command(
            "SET", "ticket-shop:lock:show:taken", "a-token-of-another-process", "PX", "60000");
        for (String boxOffice : List.of("annotated", "functional")) {
          assertThat(postAndGetStatus(address + "/" + boxOffice + "/taken/ann")).isEqualTo(423);
        }
      } finally {
        shop.destroyForcibly().waitFor();
      }
    }
  }

  /** Does the same as the {@code runAotProcessor-aot} goal of the Spring Boot plugin. */
  private void runAotProcessor(String settings) throws Exception {
    Process processor =
        java(
            List.of(),
            ClassPath.ofThisProgram(),
            SpringApplicationAotProcessor.class,
            TicketShop.class.getName(),
            folder.resolve("sources").toString(),
            folder.resolve("classes").toString(),
            folder.resolve("classes").toString(),
            "io.monolock",
            "monolock-ticket-shop",
            settings);
    assertThat(processor.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(processor.exitValue()).as(log()).isZero();
  }

  private void compile() throws IOException {
    List<String> arguments =
        new ArrayList<>(
            List.of("-d", folder.resolve("classes").toString(), "-cp", ClassPath.ofThisProgram()));
    try (Stream<Path> sources = Files.walk(folder.resolve("sources"))) {
      sources.map(Path::toString).filter(name -> name.endsWith(".java")).forEach(arguments::add);
    }
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, arguments.toArray(String[]::new)))
        .isZero();
  }

  private Process java(List<String> options, String classPath, Class<?> main, String... arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(options);
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-cp", classPath, main.getName()));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(folder.resolve("log").toFile())
        .start();
  }

  private String log() {
    try {
      return Files.readString(folder.resolve("log"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String awaitAddress() {
    return await()
        .atMost(TIMEOUT)
        .until(
            () -> {
              Matcher open = STARTED_MESSAGE.matcher(log());
              return open.find() ? open.group(1) : "";
            },
            address -> !address.isEmpty());
  }

  private static int postAndGetStatus(String address) throws Exception {
    return HttpClient.newHttpClient()
        .send(
            HttpRequest.newBuilder(URI.create(address)).POST(BodyPublishers.noBody()).build(),
            BodyHandlers.discarding())
        .statusCode();
  }
}
