// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.GetExArgs;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.GenericMapOutput;
import io.lettuce.core.protocol.CommandType;
import io.monolock.redis.connection.LoginBackoff;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.store.StoreFailure;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * What a server says about its role. {@code HELLO} needs no permission, so {@code ROLE} is sent
 * only to find a replica's upstream, or if a proxy does not answer {@code HELLO}. If both are
 * refused, a write command tells the role.
 *
 * @param isReplica false also if the server refuses all three
 * @param isRoleRefused whether {@code ROLE} was refused; repeating it would fill the ACL log
 */
record ServerRole(boolean isReplica, @Nullable Address upstream, boolean isRoleRefused) {
  static final ServerRole UNKNOWN = new ServerRole(false, null, false);

  /**
   * Fails if the server is not available.
   *
   * @param unusedKey a key that does not exist
   */
  static CompletableFuture<ServerRole> of(
      PipelinedConnection connection, boolean isRoleRefused, String unusedKey) {
    return hello(connection)
        .thenCompose(
            hello -> {
              Object role = hello.get("role");
              boolean isReplica = isReplica(role);
              CompletableFuture<ServerRole> told =
                  isRoleRefused || (role != null && !isReplica)
                      ? CompletableFuture.completedFuture(
                          new ServerRole(isReplica, null, isRoleRefused))
                      : unlessRefused(connection.send(redis -> redis.role()), List.of())
                          .thenApply(reply -> decode(reply, isReplica));
              return told.thenCompose(
                  known ->
                      role == null && known.isRoleRefused
                          ? byWriting(connection, unusedKey)
                          : CompletableFuture.completedFuture(known));
            });
  }

  /** Asks with {@code HELLO} alone, and returns false if that is refused. */
  static CompletableFuture<Boolean> saysReplica(PipelinedConnection connection) {
    return hello(connection).thenApply(hello -> isReplica(hello.get("role")));
  }

  private static CompletableFuture<Map<String, Object>> hello(PipelinedConnection connection) {
    return unlessRefused(
        connection.<Map<String, Object>>send(
            redis -> redis.dispatch(CommandType.HELLO, new GenericMapOutput<>(StringCodec.UTF8))),
        Map.of());
  }

  /** A replica rejects {@code GETEX} as a write, although it changes nothing here. */
  private static CompletableFuture<ServerRole> byWriting(
      PipelinedConnection connection, String key) {
    CompletableFuture<Boolean> isReadOnly =
        connection
            .<String>send(redis -> redis.getex(key, new GetExArgs()))
            .thenApply(value -> false)
            .exceptionallyCompose(
                e ->
                    ErrorReply.isFromReplica(e)
                        ? CompletableFuture.completedFuture(true)
                        : CompletableFuture.failedFuture(e));
    return unlessRefused(isReadOnly, false)
        .thenApply(isReplica -> new ServerRole(isReplica, null, true));
  }

  private static ServerRole decode(List<Object> reply, boolean isKnownReplica) {
    if (reply.size() >= 3 && isReplica(reply.get(0)) && reply.get(2) instanceof Long port) {
      return new ServerRole(true, new Address("" + reply.get(1), port.intValue()), false);
    }
    return new ServerRole(reply.isEmpty() && isKnownReplica, null, reply.isEmpty());
  }

  private static boolean isReplica(@Nullable Object role) {
    return "replica".equals(role) || "slave".equals(role);
  }

  /** A busy server or a lost login is not a refusal, and says nothing about the role. */
  private static <T> CompletableFuture<T> unlessRefused(CompletableFuture<T> reply, T otherwise) {
    return reply.exceptionally(
        e -> {
          StoreFailure failure = ErrorMapping.ofCall(e);
          if (failure.isTransient() || LoginBackoff.isLoggedOut(e)) {
            throw failure;
          }
          return otherwise;
        });
  }
}
