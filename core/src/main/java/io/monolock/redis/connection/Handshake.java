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

  /** The script's replies in place of a {@code run_id}. */
  private static final String UNKNOWN = "OK";

  private static final String CLUSTER_NODE = "CLUSTER";

  private Handshake() {}

  /** Prepares the script on the calling thread. That reads files, which an event loop must not. */
  public static void load() {
    String unused = SCRIPT.hash();
  }

  /** Returns the server's {@code run_id}, if it reveals it. Fails if the server is unsupported. */
  public static CompletableFuture<Optional<String>> run(PipelinedConnection connection) {
    return run(connection, () -> {});
  }

  /** Also runs the action if the server reveals that it runs in cluster mode. */
  public static CompletableFuture<Optional<String>> run(
      PipelinedConnection connection, Runnable onClusterNode) {
    return connection
        .<String>send(
            redis -> redis.eval(SCRIPT.text(), ScriptOutputType.STATUS, new String[0], ARGUMENT))
        .handle(
            (runId, e) -> {
              if (e != null) {
                failIfUnsupported(e);
              }
              if (CLUSTER_NODE.equals(runId)) {
                onClusterNode.run();
                return Optional.empty();
              }
              return Optional.ofNullable(runId).filter(id -> !id.equals(UNKNOWN));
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
