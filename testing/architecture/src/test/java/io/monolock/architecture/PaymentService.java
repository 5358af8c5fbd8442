// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One process of a consumer project that serves the manual's locked route. */
final class PaymentService implements AutoCloseable {

  private static final String HOST = "127.0.0.1";
  private static final Pattern ADDRESS = Pattern.compile("http://" + HOST + ":(\\d+)\\s");
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private final Path log;
  private final Process process;
  private int port;

  /**
   * @param launch the JVM arguments that select the program
   */
  PaymentService(
      Path jdk,
      Path project,
      List<String> launch,
      String redis,
      String gateway,
      Duration responseDelay)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.add(jdk.resolve("bin/java").toString());
    command.addAll(
        List.of("-XX:TieredStopAtLevel=1", "-Dlocks.url=" + redis, "-Dgateway.url=" + gateway));
    command.add("-Dresponse.delay=" + responseDelay.toMillis());
    for (String prefix : List.of("-Dserver.", "-Dmicronaut.server.", "-Dquarkus.http.")) {
      command.addAll(List.of(prefix + "host=" + HOST, prefix + "port=0"));
    }
    command.addAll(launch);
    log = Files.createTempFile(project.resolve("target"), "service-", ".log");
    process =
        new ProcessBuilder(command)
            .directory(project.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
  }

  /** Each server logs its address once it is listening. */
  void awaitStarted(Duration timeout) {
    Matcher address =
        await("the service that logs to " + log)
            .atMost(timeout)
            .failFast(this::hasExited)
            .until(() -> ADDRESS.matcher(log()), Matcher::find);
    port = Integer.parseInt(address.group(1));
  }

  static String paymentRoute(long order) {
    return "/orders/" + order + "/payment";
  }

  /** Requests a payment, and returns the status of the response. */
  CompletableFuture<Integer> pay(long order) {
    return post(paymentRoute(order));
  }

  CompletableFuture<Integer> post(String route) {
    HttpRequest request = request(route).POST(BodyPublishers.noBody()).build();
    return HTTP.sendAsync(request, BodyHandlers.discarding()).thenApply(HttpResponse::statusCode);
  }

  /** Returns the body of the response, whatever its status. */
  CompletableFuture<String> get(String route) {
    return HTTP.sendAsync(request(route).build(), BodyHandlers.ofString())
        .thenApply(HttpResponse::body);
  }

  private HttpRequest.Builder request(String route) {
    return HttpRequest.newBuilder(URI.create("http://" + HOST + ":" + port + route));
  }

  /** Sends a request on a connection that the caller closes. */
  Socket postOnOwnConnection(String route) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    String request =
        "POST " + route + " HTTP/1.1\r\nHost: " + HOST + "\r\nContent-Length: 0\r\n\r\n";
    socket.getOutputStream().write(request.getBytes(US_ASCII));
    return socket;
  }

  /** Sends SIGTERM. */
  void terminate() {
    process.destroy();
  }

  boolean hasExited() {
    return !process.isAlive();
  }

  String log() {
    return Maven.read(log);
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
