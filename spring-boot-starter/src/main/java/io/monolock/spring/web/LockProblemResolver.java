// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.LockException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.Ordered;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.http.ProblemDetail;
import org.springframework.http.converter.HttpMessageConverter;
import org.springframework.http.server.ServletServerHttpResponse;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.ModelAndView;
import reactor.core.Exceptions;

/** Writes problem details for lock errors in Spring MVC. */
record LockProblemResolver(LockProblems problems, List<HttpMessageConverter<?>> converters)
    implements HandlerExceptionResolver, Ordered {

  /** After Spring's resolvers, which call the application's {@code @ExceptionHandler} methods. */
  private static final int ORDER = 1;

  private static final Logger LOG = LoggerFactory.getLogger(LockProblemResolver.class);

  @Override
  public @Nullable ModelAndView resolveException(
      HttpServletRequest request,
      HttpServletResponse response,
      @Nullable Object handler,
      Exception thrown) {
    if (!(unwrap(thrown) instanceof LockException error) || response.isCommitted()) {
      return null;
    }
    ProblemDetail problem = problems.report(error, request.getMethod(), request.getRequestURI());
    response.setStatus(problem.getStatus());
    LockProblems.retryAfter(error)
        .ifPresent(seconds -> response.setHeader(HttpHeaders.RETRY_AFTER, seconds));
    ProblemFormat.choose(
            Collections.list(request.getHeaders(HttpHeaders.ACCEPT)),
            format -> converter(format).isPresent())
        .ifPresent(format -> write(problem, format, response));
    return new ModelAndView();
  }

  /** A controller that waits for a future receives the lock error as a cause. */
  private static @Nullable Throwable unwrap(Exception thrown) {
    return thrown instanceof CompletionException || thrown instanceof ExecutionException
        ? thrown.getCause()
        : Exceptions.unwrap(thrown);
  }

  private void write(ProblemDetail problem, MediaType format, HttpServletResponse response) {
    try {
      converter(format)
          .orElseThrow()
          .write(problem, format, new ServletServerHttpResponse(response));
    } catch (IOException e) {
      LOG.debug("Failed to send problem details; the client may have disconnected", e);
    }
  }

  @SuppressWarnings("unchecked") // checked by canWrite
  private Optional<HttpMessageConverter<ProblemDetail>> converter(MediaType format) {
    return converters.stream()
        .filter(converter -> converter.canWrite(ProblemDetail.class, format))
        .findFirst()
        .map(converter -> (HttpMessageConverter<ProblemDetail>) converter);
  }

  @Override
  public int getOrder() {
    return ORDER;
  }
}
