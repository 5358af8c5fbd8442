// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import io.monolock.examples.shop.TicketShop;
import io.monolock.test.ClientJvm;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Runs three shop processes on one Redis server, and restarts any that exits. */
public final class ThreeShops implements AutoCloseable {

  private static final int PORT = 8080;
  private static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(5);
  private static final Duration UNTIL_RESTART = Duration.ofSeconds(4);
  private static final Duration NO_TIMEOUT = Duration.ofDays(10_000);

  private final Map<String, Integer> ports;
  private final List<String> settings;
  private final RedisServer redis = RedisServer.start();
  private final ExecutorService keepers = Executors.newCachedThreadPool();

  private ThreeShops(Map<String, Integer> ports, List<String> settings) {
    this.ports = ports;
    this.settings = settings;
  }

  /**
   * Runs the shops until this program is stopped.
   *
   * @param args an optional port for the page (default 8080), then properties for every shop, such
   *     as {@code --live.buyers=5}
   */
  public static void main(String[] args) throws InterruptedException {
    List<String> settings = new ArrayList<>(List.of(args));
    boolean hasPort = !settings.isEmpty() && settings.get(0).matches("\\d+");
    int port = hasPort ? Integer.parseInt(settings.remove(0)) : PORT;
    System.out.println("Starting Redis and three shops, which can take a minute");
    try (ThreeShops shops = open(port, settings)) {
      // Ctrl-C also ends the shops, which must not look like a crash.
      Runtime.getRuntime().addShutdownHook(new Thread(shops.keepers::shutdownNow));
      System.out.println("All three shops are ready. Open " + shops.address());
      Thread.currentThread().join();
    }
  }

  /**
   * Starts the shops and waits until all of them accept HTTP requests.
   *
   * @param port the port of the first shop, or 0 for any free port
   * @param settings properties for every shop
   * @return the shops
   * @throws IllegalStateException if a shop fails to start
   */
  public static ThreeShops open(int port, List<String> settings) {
    Map<String, Integer> ports = new TreeMap<>();
    ports.put("A", free(port));
    ports.put("B", free(0));
    ports.put("C", free(0));
    ThreeShops shops = new ThreeShops(ports, settings);
    List<CompletableFuture<Boolean>> startups = ports.keySet().stream().map(shops::start).toList();
    try {
      startups.forEach(CompletableFuture::join);
    } catch (CompletionException e) {
      shops.close();
      throw new IllegalStateException("A shop failed to start; see its output above", e);
    }
    return shops;
  }

  /** Starts one shop and returns a future that completes when it first accepts requests. */
  private CompletableFuture<Boolean> start(String name) {
    CompletableFuture<Boolean> ready = new CompletableFuture<>();
    keepers.execute(() -> keepOpen(name, ready));
    return ready.orTimeout(STARTUP_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  /**
   * Returns the URL of the dashboard.
   *
   * @return the address of the first shop
   */
  public String address() {
    return "http://localhost:" + ports.get("A");
  }

  /** Returns the shared Redis server. */
  RedisServer redis() {
    return redis;
  }

  private void keepOpen(String name, CompletableFuture<Boolean> ready) {
    while (!Thread.currentThread().isInterrupted()) {
      try (ClientJvm shop =
          ClientJvm.start(TicketShop.class, arguments(name).toArray(String[]::new))) {
        while (true) {
          String line = shop.readLine(NO_TIMEOUT);
          System.out.println(name + ": " + line);
          if (line.startsWith(TicketShop.READY_PREFIX)) {
            ready.complete(true);
          }
        }
      } catch (IllegalStateException ended) {
        boolean neverStarted = ready.completeExceptionally(ended);
        if (neverStarted || keepers.isShutdown()) {
          return;
        }
        pause(name);
      }
    }
  }

  private List<String> arguments(String name) {
    List<String> arguments = new ArrayList<>();
    arguments.add("--spring.profiles.active=live");
    arguments.add("--spring.data.redis.url=" + redis.uri());
    arguments.add("--server.port=" + ports.get(name));
    arguments.add("--live.name=" + name);
    ports.forEach((shop, port) -> arguments.add("--live.ports." + shop + "=" + port));
    arguments.addAll(settings);
    return arguments;
  }

  private static void pause(String name) {
    try {
      Thread.sleep(UNTIL_RESTART.toMillis());
      System.out.println(name + " has exited and is restarting");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Checks that the port is free, or picks a free one for 0. */
  private static int free(int port) {
    try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    } catch (IOException e) {
      throw new UncheckedIOException(
          "Port " + port + " is in use; choose another, for example with -Dexec.args=8081", e);
    }
  }

  /** Stops the shops and Redis. */
  @Override
  public void close() {
    keepers.shutdownNow();
    redis.close();
  }
}
