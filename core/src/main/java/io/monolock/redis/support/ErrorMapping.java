// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Maps error answers of the server and exceptions of Lettuce to {@link StoreFailure}. */
public final class ErrorMapping {

  /**
   * Of the reasons why a TLS handshake fails, those that are about certificates. A server that
   * misses that of the client may say only that the handshake failed.
   */
  private static final Pattern REFUSED_CERTIFICATE =
      Pattern.compile(
          "(?i)(?:SSL\\w*Exception|alert).*?(?:certificate|unknown_ca|access_denied"
              + "|handshake_failure)|PKIX path");

  private static final String SHUT_DOWN =
      "The RedisClient is shut down; close the locker before the client";

  private ErrorMapping() {}

  /**
   * The failure of a call that had a connection.
   *
   * @param args what was sent, which a server may repeat in its answer; tokens are not shown
   */
  public static StoreFailure ofCall(Throwable thrown, String... args) {
    Throwable error = unwrapped(thrown);
    if (error instanceof StoreFailure failure) {
      return failure;
    }
    Throwable shown = RedactedError.of(error, args);
    ErrorReply answer = ErrorReply.in(error);
    if (answer != null) {
      return failure(answer, shown, "" + shown.getMessage());
    }
    if (error instanceof NoSuchElementException) {
      return new StoreFailure(
          Reason.SERVER_STATE,
          false,
          "Redis returned no result for a script that always returns one; check any proxy in between",
          shown);
    }
    if (error instanceof UnsupportedOperationException || error instanceof NumberFormatException) {
      return ofStrangeAnswer(error);
    }
    return isIn(error, "size exceeded")
        ? unavailable(
            true,
            "Lettuce's request queue is full, so nothing was sent; increase requestQueueSize",
            shown)
        : new StoreFailure(
            Reason.UNKNOWN_OUTCOME,
            true,
            "No reply from Redis, so the call may or may not have taken effect (" + shown + ")",
            shown);
  }

  /** The failure of a call whose answer has another shape than Redis gives it. */
  public static StoreFailure ofStrangeAnswer(Throwable error) {
    Throwable shown = RedactedError.of(error);
    return new StoreFailure(
        Reason.UNKNOWN_OUTCOME,
        false,
        "Unexpected reply, so the call may or may not have taken effect; check any proxy in front of Redis ("
            + shown
            + ")",
        shown);
  }

  /**
   * The failure of a call of a script.
   *
   * @param keys the keys that it was called with, among them those that the user did not name
   * @param args its other arguments
   */
  public static StoreFailure ofScript(Throwable thrown, String[] keys, String[] args) {
    StoreFailure failure = ofCall(thrown, args);
    boolean isUnknown = failure.reason() == Reason.SERVER_STATE && !failure.isTransient();
    if (isUnknown
        || ErrorReply.isSlotUnavailable(thrown)
        || (failure.reason() == Reason.PERMISSION && isIn(unwrapped(thrown), "script"))) {
      return failure.halfDone(); // Redis takes nothing back that a script has done
    }
    return failure.reason() == Reason.MISUSE && keys.length > 1
        ? new StoreFailure(
            Reason.MISUSE,
            failure.isTransient(),
            failure.getMessage() + "; the Redis keys were " + LockKeys.shown(List.of(keys)),
            failure.getCause())
        : failure;
  }

  /** The failure of a call for which no connection could be opened. */
  public static StoreFailure ofConnecting(Throwable thrown) {
    Throwable error = unwrapped(thrown);
    if (error instanceof StoreFailure failure) {
      return failure;
    }
    Throwable shown = RedactedError.of(error);
    // If the seeds are unreadable, Lettuce's refresh has the answers of the servers only in its
    // message
    ErrorReply answer =
        isIn(error, "Cannot retrieve cluster partitions")
            ? ErrorReply.of(error.getMessage())
            : ErrorReply.in(error);
    if (answer != null && List.of(Reason.PERMISSION, Reason.MISUSE).contains(answer.reason())) {
      return failure(answer, shown, withRoot(shown));
    }
    Throwable refusal = refusedCertificate(error);
    if (refusal != null) {
      return new StoreFailure(
          Reason.PERMISSION,
          false,
          "The TLS handshake failed; check the TLS certificates and trust stores of Redis and the client ("
              + withRoot(refusal)
              + ")",
          shown);
    }
    if (isIn(error, "RedisURI is not available")) {
      return new StoreFailure(
          Reason.MISUSE,
          false,
          "The RedisClient was created without a RedisURI; pass one to"
              + " RedisLockStore.create(client, uri)",
          shown);
    }
    // a provider of credentials may fail with the same exceptions
    boolean isShutDown =
        (error instanceof RejectedExecutionException || error instanceof IllegalStateException)
            && (isIn(error, "terminated") || isIn(error, "shut down"));
    return isShutDown
        ? unavailable(false, SHUT_DOWN, shown)
        : unavailable(true, "Could not connect to Redis", shown);
  }

  private static StoreFailure failure(ErrorReply answer, Throwable shown, String text) {
    return new StoreFailure(
        answer.reason(), answer.isTransient(), answer.meaning() + " (" + text + ")", shown);
  }

  private static StoreFailure unavailable(boolean isTransient, String what, Throwable shown) {
    return new StoreFailure(
        Reason.UNAVAILABLE, isTransient, what + " (" + withRoot(shown) + ")", shown);
  }

  /** The failure of a token that asks for a key for itself that it shares. */
  public static StoreFailure otherMode() {
    return new StoreFailure(
        Reason.MISUSE,
        false,
        ErrorReply.OTHER_MODE + " (the token already holds a shared lock)",
        null);
  }

  /** The failure of a call after the application has shut its client down. */
  public static StoreFailure clientShutDown() {
    return new StoreFailure(Reason.UNAVAILABLE, false, SHUT_DOWN, null);
  }

  /** The failure to connect to a host that {@link Address#isMalformed is malformed}. */
  public static StoreFailure malformedHost() {
    return new StoreFailure(
        Reason.UNAVAILABLE,
        true,
        "Could not connect to Redis: the host is malformed, and is not shown because it may contain"
            + " a password. Set only a name or an IP address as the host. In a URI, percent-encode"
            + " the password and use no underscore in the host",
        null);
  }

  /** The failure of a call after the store was closed. */
  public static StoreFailure closed() {
    return new StoreFailure(Reason.UNAVAILABLE, false, "The store is closed", null);
  }

  /** The failure of a call whose caller has given up before a connection could take it. */
  public static StoreFailure notReadyYet() {
    return new StoreFailure(
        Reason.UNAVAILABLE,
        true,
        "Nothing was sent because no connection to Redis was ready in time; check the address, TLS settings, credentials provider and network",
        null);
  }

  /** The failure of a call that changes nothing and was not answered for that long. */
  public static StoreFailure noAnswer(Duration limit) {
    return new StoreFailure(
        Reason.TIMEOUT,
        true,
        "No reply from Redis within %,d ms".formatted(limit.toMillis()),
        null);
  }

  /** The error of a TLS handshake in which one side refused a certificate, if there is one. */
  private static @Nullable Throwable refusedCertificate(Throwable error) {
    for (Throwable t = error; t != null; t = t.getCause()) {
      if (t instanceof CertificateException
          || REFUSED_CERTIFICATE.matcher(String.valueOf(t.getMessage())).find()) {
        return RedactedError.of(t);
      }
    }
    return null;
  }

  /** The exception itself, without the wrapper of a later stage of a future. */
  private static Throwable unwrapped(Throwable error) {
    return error instanceof CompletionException e && e.getCause() != null ? e.getCause() : error;
  }

  private static boolean isIn(Throwable error, String text) {
    return String.valueOf(error.getMessage()).contains(text);
  }

  /** What an error says, and what the one says that it began with. */
  private static String withRoot(Throwable error) {
    Throwable told = error;
    while (told.getMessage() == null && told.getCause() != null) {
      told = told.getCause();
    }
    Throwable root = told;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    return told.equals(root) || isIn(told, root.toString())
        ? root.toString()
        : told.getMessage() + ", " + root;
  }
}
