// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.ErrorReply;
import java.time.Duration;
import java.util.regex.Pattern;

/**
 * Decides when an authentication or ACL error replaces a connection, and how long the next attempt
 * waits. Each new connection asks the credentials provider again.
 *
 * <p>A connection that has lost its login is useless and is always replaced. A denied key or
 * command is routine for a restricted ACL user, so it replaces the connection only occasionally,
 * and only if the provider may have moved on to another user.
 */
public final class LoginBackoff {

  private static final Pattern LOGGED_OUT =
      Pattern.compile(
          "^(?:ERR )?(?:NOAUTH|WRONGPASS)\\b|^NOPERM .* to run the 'eval(?:sha)?' command");
  private static final Pattern NOT_EXECUTED =
      Pattern.compile("^(?:ERR )?(?:NOAUTH|WRONGPASS|NOPERM)\\b(?!.*user_script)");
  private static final long MAX_LOGIN_PAUSE = Duration.ofSeconds(1).toNanos();
  private static final long MIN_DENIAL_PAUSE = Duration.ofMillis(250).toNanos();
  private static final long MAX_DENIAL_PAUSE = Duration.ofSeconds(30).toNanos();

  private final Streak rejections = new Streak(5 * MAX_LOGIN_PAUSE);
  private final Streak denials = new Streak(2 * MAX_DENIAL_PAUSE);

  /** Whether the server no longer accepts any lock call on the connection. */
  public static boolean isLoggedOut(Throwable error) {
    return matches(LOGGED_OUT, error);
  }

  /** Whether the server rejected the user before it ran any part of the command. */
  static boolean wasNotExecuted(Throwable error) {
    return matches(NOT_EXECUTED, error);
  }

  private static boolean matches(Pattern pattern, Throwable error) {
    String reply = ErrorReply.textIn(error);
    return reply != null && pattern.matcher(reply).find();
  }

  /** Records a lost or rejected login. Times are {@link System#nanoTime} values. */
  public synchronized void onRejected(long now) {
    rejections.add(now);
  }

  /** The nanoseconds between connection attempts, which grow while logins keep being rejected. */
  public synchronized long pause(long now) {
    return rejections.isActive(now) ? Math.min(MAX_LOGIN_PAUSE, rejections.length() / 4) : 0;
  }

  /** Whether a denied key or command should replace the connection now. */
  public synchronized boolean reconnectsAfterDenial(long now) {
    long pause = Math.max(MIN_DENIAL_PAUSE, Math.min(MAX_DENIAL_PAUSE, denials.length()));
    if (denials.hasEventWithin(pause, now)) {
      return false;
    }
    denials.add(now);
    return true;
  }

  /** A series of events that ends with a long enough gap. */
  private static final class Streak {

    private final long maxGap;
    private boolean started;
    private long first;
    private long last;

    Streak(long maxGap) {
      this.maxGap = maxGap;
    }

    void add(long now) {
      first = isActive(now) ? first : now;
      last = now;
      started = true;
    }

    boolean isActive(long now) {
      return hasEventWithin(maxGap, now);
    }

    boolean hasEventWithin(long nanos, long now) {
      return started && now - last < nanos;
    }

    long length() {
      return last - first;
    }
  }
}
