// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Handle;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import reactor.core.Disposable;

/** Runs operations in sequence in one process, and moves on if one takes long. */
final class Caller {

  private static final long MAX_STEP_WAIT = 1_000_000_000;

  /** The work of one step. It calls {@link OperationContext#done} when it has finished. */
  interface Action {
    void run(OperationContext context);

    /** Returns whether the caller waits for the end of this step, however long it takes. */
    default boolean isAwaited() {
      return false;
    }
  }

  /**
   * One operation.
   *
   * @param seed the seed of all its random choices
   * @param pause the delay before it starts, in nanoseconds
   */
  record Step(Action operation, long seed, long pause) {}

  private final SimulationRun run;
  private final int processIndex;
  private final List<Step> steps;
  private final List<Disposable> open = new ArrayList<>();
  private final Set<Handle> held = new LinkedHashSet<>();
  private int next;
  private boolean finished;

  /**
   * Creates a caller that has not started yet.
   *
   * @param processIndex the index of its process
   */
  Caller(SimulationRun run, int processIndex, List<Step> steps) {
    this.run = run;
    this.processIndex = processIndex;
    this.steps = steps;
  }

  /** Returns the index of its process. */
  int processIndex() {
    return processIndex;
  }

  /** Schedules the next step. Also resumes the caller after its process was replaced. */
  void scheduleNextStep() {
    if (next < steps.size() && !run.isOver()) {
      Step step = steps.get(next++);
      Instance instance = run.instance(processIndex);
      var unused = instance.process().after(step.pause(), () -> run(step, instance));
    }
  }

  private void run(Step step, Instance instance) {
    if (run.isOver() || instance.isClosing()) {
      return;
    }
    boolean[] advanced = new boolean[1];
    Runnable onDone =
        () -> {
          if (!advanced[0]) {
            advanced[0] = true;
            scheduleNextStep();
          }
        };
    OperationContext context =
        new OperationContext(run, this, instance, new SeededRandom(step.seed()), onDone);
    if (!step.operation().isAwaited()) {
      context.later(MAX_STEP_WAIT, onDone);
    }
    step.operation().run(context);
  }

  void opened(Disposable subscription) {
    if (finished) {
      subscription.dispose();
    } else {
      open.add(subscription);
    }
  }

  void holds(Handle handle) {
    held.add(handle);
  }

  void onReleased(Handle handle) {
    held.remove(handle);
  }

  /** Cancels all subscriptions and releases all locks. */
  void finish() {
    finished = true;
    List.copyOf(open).forEach(Disposable::dispose);
    List.copyOf(held).forEach(run::releaseHandle);
    held.clear();
  }
}
