// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisAsyncCommandsImpl;
import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CompleteableCommand;
import io.lettuce.core.protocol.RedisCommand;

/**
 * Sends commands without a span on a connection that has tracing. A poll, a keepalive or a shared
 * {@code WAIT} belongs to no caller, so each would start a trace of its own.
 *
 * <p>Lettuce traces only a {@link CompleteableCommand}. A plain {@link Command} is none, but the
 * connection would wrap it in one, so it goes directly to the connection's writer. If the client
 * has a fixed command timeout, Lettuce then keeps each command's timer until it expires.
 */
final class UntracedCommands extends RedisAsyncCommandsImpl<String, String> {

  private final RedisChannelWriter writer;

  UntracedCommands(StatefulRedisConnection<String, String> connection, RedisChannelWriter writer) {
    super(connection, ExactUtf8Codec.INSTANCE);
    this.writer = writer;
  }

  @Override
  public <T> AsyncCommand<String, String, T> dispatch(RedisCommand<String, String, T> command) {
    AsyncCommand<String, String, T> reply = new AsyncCommand<>(command);
    writer.write(
        new Command<>(command.getType(), command.getOutput(), command.getArgs()) {
          @Override
          public void complete() {
            super.complete();
            reply.complete();
          }

          @Override
          public boolean completeExceptionally(Throwable error) {
            super.completeExceptionally(error);
            return reply.completeExceptionally(error);
          }

          @Override
          public void cancel() {
            super.cancel();
            reply.cancel();
          }
        });
    return reply;
  }
}
