// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

/** An error reply of a command or script. Its message starts with the error code. */
public final class ErrorReplyException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public ErrorReplyException(String reply) {
    super(reply, null, false, false);
  }
}
