// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisException;
import io.monolock.internal.Text;
import io.monolock.store.LockStore;
import java.util.Arrays;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes errors from Redis and Lettuce safe for messages and logs. A server may echo a command's
 * arguments, which can contain passwords, tokens and line breaks.
 *
 * <p>It also removes the JDK's mark from addresses that Lettuce has left for Netty to resolve,
 * which reads like a DNS fault.
 */
public final class RedactedError {

  private static final Pattern ARGUMENTS = Pattern.compile(", with args beginning with:[^\\r\\n]*");

  private static final String UNRESOLVED = "/<unresolved>";

  private RedactedError() {}

  /**
   * Returns the error if it contains no secret or line break, otherwise a redacted copy.
   *
   * @param args the command's arguments, of which tokens are redacted
   */
  public static Throwable of(Throwable error, String... args) {
    return needsNoRedaction(error, args) ? error : copy(error, args);
  }

  private static boolean needsNoRedaction(@Nullable Throwable error, String... args) {
    return error == null
        || (text(error.getMessage(), args).equals(String.valueOf(error.getMessage()))
            && Stream.concat(
                    Stream.ofNullable(error.getCause()), Arrays.stream(error.getSuppressed()))
                .allMatch(other -> needsNoRedaction(other, args)));
  }

  private static Throwable copy(Throwable error, String... args) {
    Throwable cause = error.getCause() == null ? null : of(error.getCause(), args);
    RedisException copy;
    if (error instanceof RedisCommandExecutionException) {
      copy = new RedisCommandExecutionException(text(error.getMessage(), args), cause);
    } else if (error instanceof RedisConnectionException) {
      copy = new RedisConnectionException(text(error.getMessage(), args), cause);
    } else {
      copy = new RedisException(text(error.toString(), args), cause);
    }
    copy.setStackTrace(error.getStackTrace());
    Arrays.stream(error.getSuppressed()).map(other -> of(other, args)).forEach(copy::addSuppressed);
    return copy;
  }

  private static String text(@Nullable String message, String... args) {
    String text = ARGUMENTS.matcher(String.valueOf(message)).replaceAll("").replace(UNRESOLVED, "");
    for (String arg : args) {
      text = arg.length() == LockStore.TOKEN_LENGTH ? text.replace(arg, "...") : text;
    }
    return Text.escaped(text);
  }
}
