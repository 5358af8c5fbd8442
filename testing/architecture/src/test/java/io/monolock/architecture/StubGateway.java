// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** A payment gateway that records its calls, and answers an order's calls only on request. */
final class StubGateway implements AutoCloseable {

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<String> calls = new CopyOnWriteArrayList<>();
  private final Map<Long, CompletableFuture<String>> replies = new ConcurrentHashMap<>();
  private final HttpServer server;

  StubGateway() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::handle);
    server.setExecutor(threads);
    server.start();
  }

  private void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      String path = exchange.getRequestURI().getPath();
      CompletableFuture<String> reply = replyFor(orderOf(path));
      calls.add(path);
      byte[] body = reply.join().getBytes(UTF_8);
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private static long orderOf(String path) {
    return Long.parseLong(path.substring(path.lastIndexOf('/') + 1));
  }

  private CompletableFuture<String> replyFor(long order) {
    return replies.computeIfAbsent(order, unused -> new CompletableFuture<>());
  }

  String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  /** Returns the paths of an order's calls so far, oldest first. */
  List<String> calls(long order) {
    return calls.stream().filter(path -> orderOf(path) == order).toList();
  }

  /** Counts the charges before the first receipt, after which an order is known to be paid. */
  long chargesWhileUnpaid(long order) {
    return calls(order).stream().takeWhile(path -> path.startsWith("/charge/")).count();
  }

  /** Answers an order's pending calls and all its later ones. */
  void answer(long order) {
    replyFor(order).complete("paid");
  }

  @Override
  public void close() {
    replies.keySet().forEach(this::answer);
    server.stop(0);
    threads.shutdown();
  }
}
