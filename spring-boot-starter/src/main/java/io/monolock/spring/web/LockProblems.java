// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.spring.properties.WebProperties;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.http.HttpStatus;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.ProblemDetail;

/**
 * Maps lock errors to problem details. Exception messages are only logged, because they contain
 * keys and server details.
 *
 * @param notAcquired the status for a busy lock
 * @param showKeys whether the response includes the keys
 */
record LockProblems(HttpStatusCode notAcquired, boolean showKeys) {

  private static final Logger LOG = LoggerFactory.getLogger(LockProblems.class);

  static LockProblems of(WebProperties properties) {
    int status = properties.notAcquiredStatus();
    if (status < 400 || status > 599) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.web.not-acquired-status", status, "it must be between 400 and 599");
    }
    return new LockProblems(HttpStatusCode.valueOf(status), properties.showKeys());
  }

  /** Logs the error of a request and returns the response body. */
  ProblemDetail report(LockException error, String request, String path) {
    ProblemDetail problem = ProblemDetail.forStatusAndDetail(status(error), detail(error));
    if (showKeys) {
      problem.setProperty("keys", error.keys());
    }
    problem.setInstance(URI.create(path));
    if (problem.getStatus() == HttpStatus.INTERNAL_SERVER_ERROR.value()) {
      LOG.error("{} failed with status 500 because of a lock error", request, error);
    } else {
      LOG.debug("{} failed with status {}: {}", request, problem.getStatus(), error.getMessage());
    }
    return problem;
  }

  private HttpStatusCode status(LockException error) {
    return error instanceof LockNotAcquiredException
        ? notAcquired
        : HttpStatusCode.valueOf(error.httpStatus());
  }

  private static String detail(LockException error) {
    if (error instanceof LockNotAcquiredException) {
      return "Another request is working on this. Try again later.";
    }
    boolean isUnavailable = error.httpStatus() == HttpStatus.SERVICE_UNAVAILABLE.value();
    if (error instanceof LockLostException) {
      return isUnavailable
          ? "The lock for this request could not be renewed. Try again later."
          : "The lock was lost before the request completed.";
    }
    if (error instanceof LockerClosedException) {
      return "The server is shutting down. Try again.";
    }
    if (error instanceof LockStoreException failure && failure.isLimitExceeded()) {
      return "Too many requests are waiting for locks. Try again later.";
    }
    return isUnavailable
        ? "The lock service is temporarily unavailable. Try again later."
        : "The lock service failed.";
  }

  /** Returns the holder's remaining TTL, if known, rounded up to whole seconds. */
  static Optional<String> retryAfter(LockException error) {
    return error instanceof LockNotAcquiredException busy
        ? busy.retryAfter().map(left -> String.valueOf(seconds(left)))
        : Optional.empty();
  }

  private static long seconds(Duration left) {
    return Math.max(1, left.plusNanos(999_999_999).toSeconds());
  }
}
