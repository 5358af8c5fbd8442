// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.LockException;
import java.util.List;
import org.springframework.core.Ordered;
import org.springframework.core.ResolvableType;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.ProblemDetail;
import org.springframework.http.codec.HttpMessageWriter;
import org.springframework.web.reactive.function.server.ServerResponse;
import org.springframework.web.reactive.result.view.ViewResolver;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebExceptionHandler;
import reactor.core.Exceptions;
import reactor.core.publisher.Mono;

/** Writes problem details for lock errors in WebFlux. */
record LockProblemHandler(LockProblems problems, List<HttpMessageWriter<?>> messageWriters)
    implements WebExceptionHandler, ServerResponse.Context, Ordered {

  /** Before Spring Boot's handler, which responds with 500. */
  private static final int ORDER = -2;

  private static final ResolvableType TYPE = ResolvableType.forClass(ProblemDetail.class);

  @Override
  public Mono<Void> handle(ServerWebExchange exchange, Throwable thrown) {
    if (!(Exceptions.unwrap(thrown) instanceof LockException error)
        || exchange.getResponse().isCommitted()) {
      return Mono.error(thrown);
    }
    var request = exchange.getRequest();
    ProblemDetail problem =
        problems.report(
            error, exchange.getLogPrefix() + request.getMethod(), request.getPath().value());
    ServerResponse.BodyBuilder response = ServerResponse.status(problem.getStatus());
    LockProblems.retryAfter(error)
        .ifPresent(seconds -> response.header(HttpHeaders.RETRY_AFTER, seconds));
    return ProblemFormat.choose(
            request.getHeaders().getValuesAsList(HttpHeaders.ACCEPT), this::canWrite)
        .map(format -> response.contentType(format).bodyValue(problem))
        .orElseGet(response::build)
        .flatMap(built -> built.writeTo(exchange, this));
  }

  private boolean canWrite(MediaType format) {
    return messageWriters.stream().anyMatch(writer -> writer.canWrite(TYPE, format));
  }

  @Override
  public List<ViewResolver> viewResolvers() {
    return List.of();
  }

  @Override
  public int getOrder() {
    return ORDER;
  }
}
