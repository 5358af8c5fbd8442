// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Handle;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import reactor.core.Disposable;

/** Does one operation after the other in one process; goes on to the next if one takes long. */
final class Caller {

  private static final long LONG = 1_000_000_000;

  /** What a caller does in one step. It tells the context when it is done. */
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
   * @param seed what all its choices are drawn from
   * @param pause before it, in nanoseconds
   */
  record Step(Action operation, long seed, long pause) {}

  private final SimulationRun run;
  private final int place;
  private final List<Step> steps;
  private final List<Disposable> open = new ArrayList<>();
  private final Set<Handle> held = new LinkedHashSet<>();
  private int next;
  private boolean finished;

  /**
   * A caller that has done nothing yet.
   *
   * @param place in which process
   */
  Caller(SimulationRun run, int place, List<Step> steps) {
    this.run = run;
    this.place = place;
    this.steps = steps;
  }

  /** Where it is. */
  int place() {
    return place;
  }

  /** Goes on with the next step; also after its process was replaced. */
  void goOn() {
    if (next < steps.size() && !run.isOver()) {
      Step step = steps.get(next++);
      Instance instance = run.instance(place);
      var unused = instance.process().after(step.pause(), () -> run(step, instance));
    }
  }

  private void run(Step step, Instance instance) {
    if (run.isOver() || instance.isClosing()) {
      return;
    }
    boolean[] gone = new boolean[1];
    Runnable whenDone =
        () -> {
          if (!gone[0]) {
            gone[0] = true;
            goOn();
          }
        };
    OperationContext context =
        new OperationContext(run, this, instance, new Chance(step.seed()), whenDone);
    if (!step.operation().isAwaited()) {
      context.later(LONG, whenDone);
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

  void gaveBack(Handle handle) {
    held.remove(handle);
  }

  /** Comes to an end with everything. */
  void finish() {
    finished = true;
    List.copyOf(open).forEach(Disposable::dispose);
    List.copyOf(held).forEach(run::giveBack);
    held.clear();
  }
}
