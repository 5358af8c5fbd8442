// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.ScriptOutputType;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.LuaScript;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Rejects a server that is too old or has required commands disabled, before the first call.
 *
 * <p>Such a server would grant a free key, which needs only {@code SET}, and then be unable to
 * release or extend it. On each new connection, a script therefore calls the required commands
 * without arguments. A server that knows a command reports the missing arguments before it checks
 * the ACL user or the keys, and changes nothing. A proxy or a service that inspects scripts may
 * reject this script alone, which is no reason to reject the server.
 */
public final class Handshake {

  private static final LuaScript SCRIPT = LuaScript.load("version");

  /** Some proxies refuse a script that has neither keys nor arguments. */
  private static final String ARGUMENT = "GETEX";

  private Handshake() {}

  /** Prepares the script on the calling thread. That reads files, which an event loop must not. */
  public static void load() {
    String unused = SCRIPT.hash();
  }

  /** Returns the server's {@code run_id}, if it reveals it. Fails if the server is unsupported. */
  public static CompletableFuture<Optional<String>> run(PipelinedConnection connection) {
    return connection
        .<String>send(
            redis -> redis.eval(SCRIPT.text(), ScriptOutputType.STATUS, new String[0], ARGUMENT))
        .handle(
            (runId, e) -> {
              if (e != null) {
                failIfUnsupported(e);
              }
              return Optional.ofNullable(runId).filter(id -> !id.equals("OK"));
            });
  }

  private static void failIfUnsupported(Throwable error) {
    StoreFailure failure = ErrorMapping.ofCall(error);
    boolean notReady =
        failure.isTransient()
            && failure.reason() != Reason.UNKNOWN_OUTCOME
            && !ErrorReply.isSlotUnavailable(error);
    if (notReady || failure.reason() == Reason.PERMISSION || ErrorMapping.isLinkageError(error)) {
      throw failure;
    }
  }
}
