// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.test.RedisServer;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.web.server.context.WebServerApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.http.client.ReactorResourceFactory;
import org.springframework.test.web.reactive.server.WebTestClient;

/** An application on a random port: WebFlux, unless spring.main.web-application-type is set. */
public final class WebApp implements AutoCloseable {

  private final ConfigurableApplicationContext context;
  private final int port;

  private WebApp(ConfigurableApplicationContext context) {
    this.context = context;
    this.port = ((WebServerApplicationContext) context).getWebServer().getPort();
  }

  /** Starts an application that uses the given Redis server. */
  public static WebApp start(Class<?> type, RedisServer server, String... properties) {
    return start(
        new SpringApplicationBuilder(type, EventLoops.class)
            .properties(
                "spring.data.redis.host=" + server.host(),
                "spring.data.redis.port=" + server.port()),
        properties);
  }

  /** Starts an application whose locks are in memory, unless the properties say otherwise. */
  public static WebApp start(Class<?> type, String... properties) {
    return start(
        new SpringApplicationBuilder(type, EventLoops.class).properties("monolock.store=memory"),
        properties);
  }

  private static WebApp start(SpringApplicationBuilder builder, String... properties) {
    return new WebApp(
        builder
            .web(WebApplicationType.REACTIVE)
            .properties(
                "server.port=0", "spring.main.banner-mode=off", "monolock.command-timeout=20s")
            .properties(properties)
            .run());
  }

  /** Returns the bean of the given type. */
  public <T> T bean(Class<T> type) {
    return context.getBean(type);
  }

  /** Returns the bean with the given name and type. */
  public <T> T bean(String name, Class<T> type) {
    return context.getBean(name, type);
  }

  /** Returns the server's port, even after the application is closed. */
  public int port() {
    return port;
  }

  /** Returns an HTTP client for the application. */
  public WebTestClient client() {
    return WebTestClient.bindToServer()
        .baseUrl("http://localhost:" + port)
        .responseTimeout(Duration.ofSeconds(20))
        .build();
  }

  /** Sends a GET request over a new connection, which the caller must close. */
  public Socket request(String path) throws IOException {
    return send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  }

  /** Sends a POST request over a new connection, which the caller must close. */
  public Socket post(String path, String contentType, String body) throws IOException {
    return send(
        "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %s\r\n\r\n%s"
            .formatted(path, contentType, body.length(), body));
  }

  private Socket send(String request) throws IOException {
    Socket socket = new Socket("localhost", port);
    socket.setSoTimeout(20_000);
    socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
    return socket;
  }

  @Override
  public void close() {
    context.close();
  }

  /**
   * Private event loops: with global ones, closing one application would stop the other servers.
   */
  @Configuration(proxyBeanMethods = false)
  static class EventLoops {

    @Bean
    ReactorResourceFactory eventLoops() {
      ReactorResourceFactory resources = new ReactorResourceFactory();
      resources.setUseGlobalResources(false);
      resources.setShutdownQuietPeriod(Duration.ZERO);
      return resources;
    }
  }
}
