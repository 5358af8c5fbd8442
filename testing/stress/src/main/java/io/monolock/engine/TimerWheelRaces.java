// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.openjdk.jcstress.annotations.Expect.ACCEPTABLE;
import static org.openjdk.jcstress.annotations.Expect.FORBIDDEN;

import io.monolock.engine.runtime.EngineLock;
import io.monolock.engine.runtime.TimerWheel;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;

/** Races in the {@link TimerWheel}. A task runs once, or not at all if it is cancelled in time. */
public final class TimerWheelRaces {

  private TimerWheelRaces() {}

  private static final Duration TICK = Duration.ofMillis(100);

  /** A wheel that counts how often its tasks run. */
  private static final class CountingWheel {
    final ManualScheduler timer = new ManualScheduler();
    private final EngineLock lock = new EngineLock();
    private final TimerWheel wheel = new TimerWheel(lock, timer);
    private final AtomicInteger runs = new AtomicInteger();

    TimerWheel.Timeout schedule(Duration delay) {
      return lock.call(() -> wheel.after(delay, runs::incrementAndGet));
    }

    void cancel(TimerWheel.Timeout task) {
      lock.run(() -> wheel.cancel(task));
    }

    /** Returns the number of runs after the given time, if the wheel is empty before and after. */
    String outcomeAfter(Duration time) {
      int size = wheel.size();
      timer.advance(time);
      return size + wheel.size() > 0 ? "leaked" : "runs: " + runs.get();
    }
  }

  /** A task is cancelled when it is due. */
  @JCStressTest
  @Outcome(
      id = {"runs: 0", "runs: 1"},
      expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusRun {
    private static final Duration DELAY = Duration.ofMillis(150);

    private final CountingWheel wheel = new CountingWheel();
    private final TimerWheel.Timeout task = wheel.schedule(DELAY);

    @Actor
    public void run() {
      wheel.timer.advance(DELAY);
    }

    @Actor
    public void cancel() {
      wheel.cancel(task);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = wheel.outcomeAfter(DELAY);
    }
  }

  /** A task is cancelled while a tick moves it to the exact timer, before it is due. */
  @JCStressTest
  @Outcome(id = "runs: 0", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusTick {
    private final CountingWheel wheel = new CountingWheel();
    private final TimerWheel.Timeout task = wheel.schedule(Duration.ofMillis(150));

    @Actor
    public void tick() {
      wheel.timer.advance(TICK);
    }

    @Actor
    public void cancel() {
      wheel.cancel(task);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = wheel.outcomeAfter(TICK);
    }
  }

  /** A task beyond the wheel's horizon is cancelled while it is moved to another bucket. */
  @JCStressTest
  @Outcome(id = "runs: 0", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class CancelVersusReschedule {
    private static final Duration HORIZON = Duration.ofSeconds(60);

    private final CountingWheel wheel = new CountingWheel();
    private final TimerWheel.Timeout task = wheel.schedule(HORIZON.plusSeconds(10));

    @Actor
    public void reschedule() {
      wheel.timer.jump(HORIZON);
    }

    @Actor
    public void cancel() {
      wheel.cancel(task);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      result.r1 = wheel.outcomeAfter(Duration.ofSeconds(11));
    }
  }

  /** A task is scheduled while the empty wheel stops ticking. */
  @JCStressTest
  @Outcome(id = "runs: 1", expect = ACCEPTABLE)
  @Outcome(expect = FORBIDDEN)
  @State
  public static class ScheduleVersusStop {
    private static final Duration DELAY = Duration.ofMillis(250);

    private final CountingWheel wheel = new CountingWheel();

    public ScheduleVersusStop() {
      wheel.cancel(wheel.schedule(DELAY));
    }

    @Actor
    public void tick() {
      wheel.timer.advance(TICK);
    }

    @Actor
    public void schedule() {
      wheel.schedule(DELAY);
    }

    @Arbiter
    public void arbitrate(L_Result result) {
      wheel.timer.advance(DELAY);
      result.r1 = wheel.outcomeAfter(TICK);
    }
  }
}
