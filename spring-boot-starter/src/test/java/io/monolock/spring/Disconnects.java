// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.io.IOException;
import java.net.Socket;
import java.util.Collection;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.http.server.reactive.HttpHandler;
import org.springframework.http.server.reactive.HttpHandlerDecoratorFactory;
import org.springframework.http.server.reactive.ServerHttpResponseDecorator;

/**
 * A bean that sees the end of each request outside all filters, after they have received it. It
 * decorates the response, as an application may.
 */
public final class Disconnects implements HttpHandlerDecoratorFactory {

  private final AtomicInteger seen = new AtomicInteger();

  @Override
  public HttpHandler apply(HttpHandler handler) {
    return (request, response) ->
        handler
            .handle(request, new ServerHttpResponseDecorator(response))
            .doFinally(signal -> seen.incrementAndGet());
  }

  /** Closes the connections, and waits until the server has given up their requests. */
  public void close(Collection<Socket> clients) throws IOException {
    int expected = seen.get() + clients.size();
    for (Socket client : clients) {
      client.close();
    }
    Step.eventually().until(() -> seen.get() >= expected);
  }
}
