// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockerClosedException;
import org.jspecify.annotations.Nullable;

/**
 * The caller receives the signals that its body emitted before the deadline, and no later ones. A
 * loss that the release finds replaces the result, but only if a key was really lost.
 */
final class BodyResult extends Invariant {

  BodyResult(Checker checker) {
    super(checker);
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // the caller must get the same exception
  void ended(Call call) {
    BodyRun body = call.body;
    if (body == null || call.cancelled) {
      return;
    }
    Throwable error = body.error;
    boolean mayBeLost = !body.wasValidAtEnd;
    if (error != null) {
      expect(call, call.error == error, "an error of the body is replaced");
    } else if (body.completed && !mayBeLost && isTaken(call.error)) {
      expect(call, mayHaveLostKey(body.handle), "a loss is reported for intact keys");
    } else if (body.completed && !mayBeLost) {
      expect(call, call.completed, "a result of the body is replaced");
      expect(call, !call.completed || call.values.equals(body.values), "another result");
    } else if (body.completed
        && !body.handle.released
        && !checker.history(body.handle.token).releaseRequested) {
      expect(call, call.error instanceof LockLostException, "a result after the deadline");
    } else if (body.cancelled) {
      expect(
          call,
          call.error instanceof LockLostException || call.error instanceof LockerClosedException,
          "a body is cancelled without a reason");
    }
  }

  private static boolean isTaken(@Nullable Throwable error) {
    return error instanceof LockLostException loss && loss.reason() == Reason.TAKEN;
  }

  /** One server's loss is enough, because a quorum's lock may have had only a bare majority. */
  private boolean mayHaveLostKey(Handle handle) {
    return handle.wasReleasedElsewhere()
        || handle.instance().process().wasSuspended()
        || checker.wasAnyKeyLost(handle.keys, handle.since());
  }

  private void expect(Call call, boolean condition, String message) {
    if (!condition) {
      violated(
          message, call.keys.asList().get(0), call + " was signalled " + call.values + call.error);
    }
  }
}
