// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockLostException;
import io.monolock.LockerClosedException;

/** The caller receives the signals that its body emitted before the deadline, and no later ones. */
final class BodyResult extends Invariant {

  BodyResult(Checker checker) {
    super(checker);
  }

  @Override
  void ended(Call call) {
    BodyRun body = call.body;
    if (body == null || call.cancelled) {
      return;
    }
    Throwable error = body.error;
    boolean mayBeLost = !body.wasValidAtEnd;
    if (error != null) {
      expect(call, call.error == error, "an error of the body is replaced");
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

  private void expect(Call call, boolean condition, String message) {
    if (!condition) {
      violated(
          message, call.keys.asList().get(0), call + " was signalled " + call.values + call.error);
    }
  }
}
