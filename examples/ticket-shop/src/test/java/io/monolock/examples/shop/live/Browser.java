// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A headless Chromium, driven by the WebDriver protocol. */
final class Browser implements AutoCloseable {

  private static final Pattern PORT = Pattern.compile("started successfully on port (\\d+)");
  private static final JsonMapper JSON = new JsonMapper();

  private final HttpClient http = HttpClient.newHttpClient();
  private final Process driver;
  private final String session;

  private Browser(Process driver) throws IOException {
    this.driver = driver;
    String address = "http://localhost:" + port(driver.inputReader()) + "/session";
    this.session = address + "/" + send(address, chromium()).get("sessionId").asString();
  }

  /** Starts a browser, or skips the test if chromedriver is not on the path. */
  static Browser start() throws IOException {
    Optional<Path> driver = onPath("chromedriver");
    assumeTrue(
        driver.isPresent(), "skipped: chromedriver is not installed (Debian: chromium-driver)");
    Process process =
        new ProcessBuilder(driver.get().toString(), "--port=0").redirectErrorStream(true).start();
    try {
      return new Browser(process);
    } catch (IOException | RuntimeException e) {
      process.destroy();
      throw e;
    }
  }

  private static Optional<Path> onPath(String program) {
    return Stream.of(System.getenv("PATH").split(File.pathSeparator))
        .map(folder -> Path.of(folder, program))
        .filter(Files::isExecutable)
        .findFirst();
  }

  private static String port(BufferedReader output) throws IOException {
    for (String line = output.readLine(); line != null; line = output.readLine()) {
      Matcher started = PORT.matcher(line);
      if (started.find()) {
        return started.group(1);
      }
    }
    throw new IOException("chromedriver exited before it reported its port");
  }

  private static Map<String, ?> chromium() {
    List<String> arguments = new ArrayList<>();
    Collections.addAll(
        arguments, "--headless", "--disable-dev-shm-usage", "--window-size=1200,900");
    if (System.getProperty("user.name").equals("root")) {
      arguments.add("--no-sandbox"); // the sandbox does not start as root
    }
    return Map.of(
        "capabilities",
        Map.of("alwaysMatch", Map.of("goog:chromeOptions", Map.of("args", arguments))));
  }

  void open(String address) throws IOException {
    send(session + "/url", Map.of("url", address));
  }

  /** Emulates a screen of that many CSS pixels, or uses the window again if the width is 0. */
  void emulateWidth(int width) throws IOException {
    Map<String, ?> screen =
        Map.of("width", width, "height", 0, "deviceScaleFactor", 0, "mobile", false);
    send(
        session + "/goog/cdp/execute",
        Map.of("cmd", "Emulation.setDeviceMetricsOverride", "params", screen));
  }

  /** Evaluates a JavaScript expression in the page. */
  JsonNode evaluate(String expression) throws IOException {
    return send(
        session + "/execute/sync", Map.of("script", "return " + expression, "args", List.of()));
  }

  /** Clicks the element with a simulated mouse. */
  void click(String selector) throws IOException {
    JsonNode element =
        send(session + "/element", Map.of("using", "css selector", "value", selector));
    String id = element.values().iterator().next().asString();
    send(session + "/element/" + id + "/click", Map.of());
  }

  /** Presses a key in the focused element. */
  void type(String key) throws IOException {
    List<?> strokes =
        List.of(Map.of("type", "keyDown", "value", key), Map.of("type", "keyUp", "value", key));
    send(
        session + "/actions",
        Map.of("actions", List.of(Map.of("type", "key", "id", "keyboard", "actions", strokes))));
  }

  /** Takes a PNG screenshot of the element. */
  byte[] screenshot(String selector) throws IOException {
    JsonNode element =
        send(session + "/element", Map.of("using", "css selector", "value", selector));
    String id = element.values().iterator().next().asString();
    return Base64.getDecoder()
        .decode(send(session + "/element/" + id + "/screenshot", null).asString());
  }

  private JsonNode send(String address, Map<String, ?> body) throws IOException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(address));
    try {
      HttpResponse<String> response =
          http.send(
              (body == null
                      ? request.GET()
                      : request.POST(BodyPublishers.ofString(JSON.writeValueAsString(body))))
                  .build(),
              BodyHandlers.ofString());
      if (response.statusCode() != 200) {
        throw new IOException(address + ": " + response.body());
      }
      return JSON.readTree(response.body()).get("value");
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  /** Also quits the browser, which would otherwise outlive its driver. */
  @Override
  public void close() throws IOException {
    try {
      http.send(
          HttpRequest.newBuilder(URI.create(session)).DELETE().build(), BodyHandlers.discarding());
    } catch (InterruptedException e) {
      throw new IOException(e);
    } finally {
      driver.destroy();
    }
  }
}
