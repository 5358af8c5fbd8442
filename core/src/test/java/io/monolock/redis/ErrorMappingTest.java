// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.store.StoreProblem.Reason.MISUSE;
import static io.monolock.store.StoreProblem.Reason.NOT_REPLICATED;
import static io.monolock.store.StoreProblem.Reason.PERMISSION;
import static io.monolock.store.StoreProblem.Reason.SERVER_STATE;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisException;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.ConnectException;
import java.nio.channels.ClosedChannelException;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Maps the error replies of all server versions, both plain and raised inside a script. */
class ErrorMappingTest {

  private static final boolean TRANSIENT = true;
  private static final boolean PERMANENT = false;

  /** The prefix that Redis 6 adds to the error of a command called by a script. */
  private static final String REDIS_6_SCRIPT_PREFIX =
      "ERR Error running script (call to f_6b1bf486c81ceb7edf3c093f4c48582e38c0e791):"
          + " @user_script:9: @user_script: 9: -";

  /** The suffix that Redis 7, Redis 8 and Valkey add instead. */
  private static final String REDIS_7_SCRIPT_SUFFIX =
      " script: 6b1bf486c81ceb7edf3c093f4c48582e38c0e791, on @user_script:9.";

  static Stream<Arguments> errorReplies() {
    return Stream.of(
            reply(
                "READONLY You can't write against a read only replica.",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply("LOADING Redis is loading the dataset in memory", SERVER_STATE, TRANSIENT, false),
            reply(
                "LOADING Valkey is loading the dataset in memory", SERVER_STATE, TRANSIENT, false),
            reply(
                "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN"
                    + " NOSAVE.",
                SERVER_STATE,
                TRANSIENT,
                false),
            reply(
                "OOM command not allowed when used memory > 'maxmemory'.",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to"
                    + " persist to disk. Commands that may modify the data set are disabled,"
                    + " because this instance is configured to report errors during writes if RDB"
                    + " snapshotting fails (stop-writes-on-bgsave-error option). Please check the"
                    + " Redis logs for details about the RDB error.",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "MISCONF Errors writing to the AOF file: No space left on device",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply("CLUSTERDOWN The cluster is down", SERVER_STATE, TRANSIENT, true),
            reply("CLUSTERDOWN Hash slot not served", SERVER_STATE, TRANSIENT, false),
            reply(
                "TRYAGAIN Multiple keys request during rehashing of slot",
                SERVER_STATE,
                TRANSIENT,
                false),
            reply(
                "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply("NOREPLICAS Not enough good replicas to write.", NOT_REPLICATED, TRANSIENT, true),
            reply(
                "NOPERM this user has no permissions to run the 'evalsha' command or its"
                    + " subcommand",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "NOPERM User app has no permissions to run the 'evalsha' command",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "NOPERM this user has no permissions to access one of the keys used as arguments",
                PERMISSION,
                PERMANENT,
                false),
            reply("NOPERM No permissions to access a key", PERMISSION, PERMANENT, true),
            reply("NOAUTH Authentication required.", PERMISSION, PERMANENT, false),
            reply(
                "WRONGPASS invalid username-password pair or user is disabled.",
                PERMISSION,
                PERMANENT,
                false),
            reply("ERR invalid password", PERMISSION, PERMANENT, false),
            reply(
                "ERR AUTH <password> called without any password configured for the default user."
                    + " Are you sure your configuration is correct?",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "DENIED Redis is running in protected mode because protected mode is enabled",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "ERR The user executing the script can't run this command or subcommand",
                PERMISSION,
                PERMANENT,
                true),
            reply(
                "ERR Error running script (call to f_6b1b): @user_script:1: The user executing the"
                    + " script can't run this command or subcommand",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "ERR The user executing the script can't access at least one of the keys mentioned"
                    + " in the command arguments",
                PERMISSION,
                PERMANENT,
                true),
            reply(
                "ERR ACL failure in script: User app has no permissions to run the 'set' command",
                PERMISSION,
                PERMANENT,
                true),
            reply(
                "ERR ACL failure in script: No permissions to access a key",
                PERMISSION,
                PERMANENT,
                true),
            reply(
                "ERR unknown command 'EVALSHA', with args beginning with: 'secret' '1' 'BUSY '",
                PERMISSION,
                PERMANENT,
                false),
            reply(
                "ERR unknown command `EVAL`, with args beginning with: `secret`, `1`, ",
                PERMISSION,
                PERMANENT,
                false),
            reply("ERR Unknown Redis command called from script", PERMISSION, PERMANENT, true),
            reply("ERR Unknown Valkey command called from script", PERMISSION, PERMANENT, true),
            reply(
                "WRONGTYPE Operation against a key holding the wrong kind of value",
                MISUSE,
                PERMANENT,
                true),
            reply(
                "CROSSSLOT Keys in request don't hash to the same slot", MISUSE, PERMANENT, false),
            reply(
                "ERR Script attempted to access keys that do not hash to the same slot",
                MISUSE,
                PERMANENT,
                true),
            reply(
                "ERR Script attempted to access a non local key in a cluster node",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "ERR Lua script attempted to access a non local key in a cluster node",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "ERR Script attempted to execute a command while the cluster is down",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "ERR Script attempted to execute a write command while the cluster is down and readonly",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "ERR Script attempted to access a slot not served", SERVER_STATE, TRANSIENT, true),
            reply(
                "ERR Unable to execute command 'del' in script because undeclared keys were accessed during rehashing of the slot",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply(
                "ERR Can not execute the command on a stale replica",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply("ERR Script killed by user with SCRIPT KILL...", SERVER_STATE, TRANSIENT, true),
            reply(
                "ERR max number of clients + cluster connections reached",
                SERVER_STATE,
                TRANSIENT,
                true),
            reply("REDIRECT 127.0.0.1:6380", SERVER_STATE, TRANSIENT, true),
            reply("NOSCRIPT No matching script.", SERVER_STATE, TRANSIENT, true),
            reply("ERR not enough memory", UNKNOWN_OUTCOME, TRANSIENT, true),
            reply(
                "ERR Command 'del' in script attempted to access keys that don't hash to the same slot",
                MISUSE,
                PERMANENT,
                true),
            reply(
                "ERR The user executing the script is lacking the permissions for the command",
                PERMISSION,
                PERMANENT,
                true),
            reply("ERR Unknown command called from script", PERMISSION, PERMANENT, true),
            reply(
                "ERR Write commands are not allowed from read-only scripts.",
                SERVER_STATE,
                PERMANENT,
                true),
            reply(
                "ERR Wrong number of args calling Redis command from script",
                SERVER_STATE,
                PERMANENT,
                true),
            reply("MOVED 3999 127.0.0.1:6381", MISUSE, PERMANENT, false),
            reply("FENCE fencing tokens are exhausted", MISUSE, PERMANENT, false),
            reply(
                "FENCE the key does not contain a fencing token: a BUSY -BUSY key:fence",
                MISUSE,
                PERMANENT,
                false),
            reply("WRONGTYPE a key of others: a-BUSY:shared", MISUSE, PERMANENT, false),
            reply("no upstream host", SERVER_STATE, TRANSIENT, false),
            reply("upstream failure", UNKNOWN_OUTCOME, TRANSIENT, false),
            reply("ERR Connection timed out", UNKNOWN_OUTCOME, TRANSIENT, false),
            reply("ERR server connection close", UNKNOWN_OUTCOME, TRANSIENT, false),
            reply("ERR handle response, backend conn reset", UNKNOWN_OUTCOME, TRANSIENT, false),
            reply("ERR proxy upstream not available", UNKNOWN_OUTCOME, TRANSIENT, false),
            reply(
                "ERR ttl must be a whole number of milliseconds above 0",
                SERVER_STATE,
                PERMANENT,
                false),
            reply("BUSYKEY Target key name already exists.", SERVER_STATE, PERMANENT, true),
            reply("BUSYGROUP Consumer Group name already exists", SERVER_STATE, PERMANENT, false),
            reply("ERR syntax error", SERVER_STATE, PERMANENT, true))
        .flatMap(errorReplies -> errorReplies);
  }

  /** Returns the plain reply and, if it can occur in a script, its wrapped forms. */
  private static Stream<Arguments> reply(
      String text, Reason reason, boolean isTransient, boolean inScript) {
    Arguments plain = arguments(text, reason, isTransient);
    return inScript
        ? Stream.of(
            plain,
            arguments(REDIS_6_SCRIPT_PREFIX + text, reason, isTransient),
            arguments(text + REDIS_7_SCRIPT_SUFFIX, reason, isTransient))
        : Stream.of(plain);
  }

  @ParameterizedTest
  @MethodSource("errorReplies")
  void errorReplyIsMappedToReason(String text, Reason reason, boolean isTransient) {
    RedisCommandExecutionException reply = new RedisCommandExecutionException(text);
    StoreFailure failure = ErrorMapping.ofCall(reply);
    assertThat(failure.reason()).isEqualTo(reason);
    assertThat(failure.isTransient()).isEqualTo(isTransient);
    assertThat(failure.getCause()).isInstanceOf(RedisCommandExecutionException.class);
    assertThat(text).startsWith(failure.getCause().getMessage());
    assertThat(failure.getMessage() + failure.getCause()).doesNotContain("secret");
  }

  @Test
  void scriptAbortedByTheClusterMayHaveWritten() {
    Throwable error =
        new RedisCommandExecutionException(
            "ERR Script attempted to access a slot not served" + REDIS_7_SCRIPT_SUFFIX);

    assertThat(ErrorMapping.ofScript(error, new String[] {"a"}, new String[0]).isInDoubt())
        .isTrue();
  }

  @Test
  void crossSlotErrorNamesTheOptionAndTheProperty() {
    assertThat(ErrorMapping.ofCall(new RedisCommandExecutionException("CROSSSLOT Keys in request")))
        .hasMessageContainingAll("hashTagAuxiliaryKeys(true)", "monolock.hash-tag-auxiliary-keys");
  }

  static Stream<Throwable> lostCalls() {
    return Stream.of(
        new RedisException("Connection closed"),
        new RedisException("Connection disconnected"),
        new RedisException("Connection is closed"),
        new RedisException("Currently not connected. Commands are rejected."),
        new RedisException(new ClosedChannelException()),
        new RedisException(new IOException("Connection reset by peer")),
        new RedisCommandTimeoutException("Command timed out after 1 minute(s)"),
        new CancellationException(),
        new ClosedChannelException(),
        new IOException("Broken pipe"));
  }

  @ParameterizedTest
  @MethodSource("lostCalls")
  void callWithoutReplyHasUnknownOutcome(Throwable error) {
    StoreFailure failure = ErrorMapping.ofCall(error);
    assertThat(failure.reason()).isEqualTo(UNKNOWN_OUTCOME);
    assertThat(failure.isTransient()).isTrue();
    assertThat(failure).hasCause(error);
  }

  /** The client options may set a command timeout, regardless of how slow the server is. */
  @Test
  void clientTimeoutIsNotReportedAsLostConnection() {
    assertThat(ErrorMapping.ofCall(new RedisCommandTimeoutException("Command timed out")))
        .hasMessageContaining("timed out")
        .hasMessageNotContaining("lost");
  }

  @Test
  void emptyScriptReplyIsPermanentError() {
    StoreFailure failure = ErrorMapping.ofCall(new NoSuchElementException("Source was empty"));
    assertThat(failure.reason()).isEqualTo(SERVER_STATE);
    assertThat(failure.isTransient()).isFalse();
  }

  /** For example, from a proxy that replies {@code +OK} to a script. */
  @Test
  void replyOfUnexpectedTypeIsPermanentErrorInDoubt() {
    StoreFailure failure =
        ErrorMapping.ofCall(
            new UnsupportedOperationException("IntegerOutput does not support set(ByteBuffer)"));
    assertThat(failure.isInDoubt()).isTrue();
    assertThat(failure.isTransient()).isFalse();
    assertThat(failure).hasMessageContaining("IntegerOutput");
  }

  @Test
  void refusedConnectionIsUnavailable() {
    StoreFailure failure =
        ErrorMapping.ofConnecting(
            new RedisConnectionException(
                "Unable to connect to redis.example:6379",
                new CompletionException(new ConnectException("Connection refused"))));
    assertThat(failure.reason()).isEqualTo(UNAVAILABLE);
    assertThat(failure.isTransient()).isTrue();
    assertThat(failure)
        .hasMessageContaining("redis.example:6379")
        .hasMessageContaining("Connection refused");
  }

  /** Occurs when the Sentinels do not know the name of the primary. */
  @Test
  void errorWithoutMessageUsesMessageOfCause() {
    RedisConnectionException unnamed =
        new RedisConnectionException(null, new RedisConnectionException("no such master"));

    assertThat(ErrorMapping.ofConnecting(unnamed))
        .hasMessageContaining("no such master")
        .hasMessageNotContaining("null");
  }

  /** Occurs when no Sentinel is reachable. */
  @Test
  void errorWithoutMessageReportsAddressAndRootCause() {
    RedisConnectionException unnamed =
        new RedisConnectionException(
            null,
            new RedisConnectionException(
                "Cannot connect to a Redis Sentinel: [redis://one:26379]",
                new ConnectException("Connection refused")));

    assertThat(ErrorMapping.ofConnecting(unnamed))
        .hasMessageContaining("Sentinel: [redis://one:26379]")
        .hasMessageContaining("Connection refused");
  }

  @Test
  void cancelledConnectIsUnavailable() {
    StoreFailure failure = ErrorMapping.ofConnecting(new CancellationException());
    assertThat(failure.reason()).isEqualTo(UNAVAILABLE);
    assertThat(failure.isTransient()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "WRONGPASS invalid username-password pair or user is disabled.",
        "NOAUTH HELLO must be called with the client already authenticated",
        "ERR invalid password"
      })
  void authenticationFailureOnConnectIsPermissionError(String text) {
    StoreFailure failure =
        ErrorMapping.ofConnecting(
            new RedisConnectionException(
                "Unable to connect", new RedisCommandExecutionException(text)));
    assertThat(failure.reason()).isEqualTo(PERMISSION);
    assertThat(failure.isTransient()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ERR DB index is out of range",
        "ERR invalid DB index",
        "ERR SELECT is not allowed in cluster mode",
        "ERR This instance has cluster support disabled"
      })
  void clientConfigurationUnsupportedByServerIsMisuse(String text) {
    StoreFailure failure =
        ErrorMapping.ofConnecting(
            new RedisConnectionException(
                "Unable to connect", new RedisCommandExecutionException(text)));
    assertThat(failure.reason()).isEqualTo(MISUSE);
    assertThat(failure.isTransient()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "LOADING Redis is loading the dataset in memory",
        "ERR max number of clients reached"
      })
  void serverThatIsNotReadyIsUnavailable(String text) {
    StoreFailure failure =
        ErrorMapping.ofConnecting(
            new RedisConnectionException(
                "Unable to connect", new RedisCommandExecutionException(text)));
    assertThat(failure.reason()).isEqualTo(UNAVAILABLE);
    assertThat(failure.isTransient()).isTrue();
  }

  /** A server that does not know a command may echo its arguments, including a password. */
  static Stream<Throwable> errorsWithSecret() {
    String unknown =
        "ERR unknown command 'HELLO', with args beginning with: '3' 'AUTH' 'a' 'secret'";
    RedisException view =
        new RedisException("Cannot retrieve cluster partitions\n\t[a]: " + unknown + "\n\t[b]: b");
    view.addSuppressed(new RedisException(unknown));
    return Stream.of(
        new RedisCommandExecutionException(unknown),
        new RedisConnectionException(
            "Unable to connect", new RedisCommandExecutionException(unknown)),
        new RedisException(new CompletionException(new RedisCommandExecutionException(unknown))),
        new RedisConnectionException(unknown, new IOException("closed")),
        view);
  }

  @ParameterizedTest
  @MethodSource("errorsWithSecret")
  void passwordEchoedByServerIsRedacted(Throwable error) {
    for (StoreFailure failure :
        List.of(ErrorMapping.ofConnecting(error), ErrorMapping.ofCall(error))) {
      StringWriter trace = new StringWriter();
      failure.printStackTrace(new PrintWriter(trace));
      assertThat(trace.toString()).doesNotContain("secret");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ERR busy\nERROR forged", "NOAUTH a\r\nERROR forged"})
  void lineBreakInReplyCannotForgeLogLine(String text) {
    RedisConnectionException refused =
        new RedisConnectionException("Unable to connect", new RedisCommandExecutionException(text));
    for (StoreFailure failure :
        List.of(
            ErrorMapping.ofConnecting(refused),
            ErrorMapping.ofCall(refused),
            ErrorMapping.ofCall(new RedisException(text)))) {
      StringWriter trace = new StringWriter();
      failure.printStackTrace(new PrintWriter(trace));
      assertThat(trace.toString().lines()).noneMatch(line -> line.startsWith("ERROR forged"));
    }
  }

  @Test
  void shutDownClientIsPermanentError() {
    assertThat(
            List.of(
                new RejectedExecutionException("event executor terminated"),
                new IllegalStateException("Cannot connect, Event executor group is terminated."),
                new IllegalStateException(
                    "Provider is shut down and can not longer provide resources")))
        .noneMatch(error -> ErrorMapping.ofConnecting(error).isTransient());
  }

  /** Reactor raises these errors when a credentials token does not arrive in time. */
  @Test
  void credentialsProviderFailureIsTransient() {
    assertThat(
            List.of(
                new RejectedExecutionException(),
                new IllegalStateException("Timeout on blocking read for 5000 MILLISECONDS")))
        .allMatch(error -> ErrorMapping.ofConnecting(error).isTransient());
  }

  @Test
  void storeFailureIsNotWrappedAgain() {
    StoreFailure closed = ErrorMapping.closed();
    assertThat(ErrorMapping.ofCall(closed)).isSameAs(closed);
    assertThat(ErrorMapping.ofConnecting(closed)).isSameAs(closed);
  }
}
