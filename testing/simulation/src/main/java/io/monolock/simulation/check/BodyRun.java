// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One execution of a body: its signals, and whether it was cancelled. */
public final class BodyRun {

  final Handle handle;
  final List<Object> values = new ArrayList<>();
  boolean completed;
  boolean cancelled;
  boolean wasValidAtEnd;
  long endedAt;
  @Nullable Throwable error;

  /** Starts recording a body that runs under the given handle. */
  public BodyRun(Handle handle) {
    this.handle = handle;
  }

  /** Records an element. */
  public void emitted(Object value) {
    if (!isOver()) {
      values.add(value);
    }
  }

  /** Records the terminal signal: an error, or null for completion. */
  public void ended(@Nullable Throwable problem, long now) {
    if (!isOver()) {
      error = problem;
      completed = problem == null;
      wasValidAtEnd = handle.lock.isValid();
      endedAt = now;
    }
  }

  /** Records a cancellation. */
  public void cancelled() {
    if (!isOver()) {
      cancelled = true;
    }
  }

  boolean isOver() {
    return completed || cancelled || error != null;
  }
}
