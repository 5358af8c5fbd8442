// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.simulation.world.World.Role;
import java.util.SplittableRandom;
import reactor.core.Disposable;
import reactor.core.scheduler.Scheduler;

/**
 * One JVM with its own monotonic clock. While it is paused, nothing runs in it; the tasks that
 * became due run when it resumes. Once it is dead, nothing runs again.
 */
public final class SimulatedProcess implements World.Gate {

  /** The longest interval at which a locker retries tasks that its scheduler rejected. */
  private static final long MAX_RESCHEDULE_INTERVAL = 256_000_000;

  private final World world;
  private final String name;
  private final double rate;
  private final long origin;
  private final VirtualScheduler timer;
  private final VirtualScheduler signals;
  private long pausedUntil;
  private long signalsDelayedUntil;
  private long suspendedAt = World.NEVER;
  private long suspendedFor;
  private boolean wasSuspended;
  private boolean dead;

  /**
   * Creates a running process.
   *
   * @param rate the speed of its clock relative to true time
   * @param maxSchedulingDelay the longest scheduling delay of its {@code publishOn} scheduler
   */
  public SimulatedProcess(
      World world, String name, double rate, long maxSchedulingDelay, SplittableRandom random) {
    this.world = world;
    this.name = name;
    this.rate = rate;
    this.origin = random.nextLong(1L << 50);
    this.timer = new VirtualScheduler(this, Role.TIMER, 0, random.split());
    this.signals = new VirtualScheduler(this, Role.SIGNALS, maxSchedulingDelay, random.split());
  }

  public World world() {
    return world;
  }

  /** Returns the time on its clock, in nanoseconds. */
  public long now() {
    return origin + (long) ((Math.min(world.now(), suspendedAt) - suspendedFor) * rate);
  }

  /** Returns its timer, which has no scheduling delay. */
  public Scheduler timer() {
    return timer;
  }

  /** Returns the scheduler that delivers signals. */
  public Scheduler publishOn() {
    return signals;
  }

  /** Runs a task on a caller's thread, after a delay on this process's clock. */
  public Disposable after(long delay, Runnable task) {
    return schedule(delay, this, Role.CALLER, task);
  }

  World.Event schedule(long delay, World.Gate gate, Role role, Runnable task) {
    long wait = delay <= 0 ? 0 : (long) Math.ceil(delay / rate) + 1;
    long now = world.now();
    return world.schedule(wait > World.NEVER - now ? World.NEVER : now + wait, gate, role, task);
  }

  void arriveAt(long time, Runnable task) {
    world.schedule(time, this, Role.EVENT_LOOP, task);
  }

  @Override
  public long opensAt() {
    return dead ? World.NEVER : pausedUntil;
  }

  /** Pauses the process for a while. Its clock keeps running. */
  public void pause(long duration) {
    pausedUntil = Math.max(pausedUntil, world.now() + duration);
  }

  /** Pauses the process and its clock for a while, as when the host is suspended. */
  public void suspend(long duration) {
    if (suspendedAt == World.NEVER) {
      pause(duration);
      wasSuspended = true;
      suspendedAt = world.now();
      var unused = world.after(pausedUntil - world.now(), this::wakeUp);
    }
  }

  private void wakeUp() {
    suspendedFor += world.now() - suspendedAt;
    suspendedAt = World.NEVER;
  }

  /** Makes {@link #publishOn} reject tasks for a while. A locker may notice the recovery later. */
  public void saturateScheduler(long duration) {
    long until = world.now() + duration;
    signals.rejectUntil(until);
    signalsDelayedUntil = Math.max(signalsDelayedUntil, until + MAX_RESCHEDULE_INTERVAL);
  }

  /** Blocks the current thread for a while, if it belongs to {@link #publishOn}. */
  public void block(long duration) {
    if (world.role() == Role.SIGNALS) {
      signalsDelayedUntil = Math.max(signalsDelayedUntil, world.now() + duration);
      signals.block(world.now() + duration);
    }
  }

  /** Returns whether it has run, and could deliver signals, ever since the given time. */
  public boolean isResponsiveSince(long time) {
    return !dead && Math.max(pausedUntil, signalsDelayedUntil) <= time;
  }

  /** Returns whether its clock has ever stopped, so that its locks may have expired unnoticed. */
  public boolean wasSuspended() {
    return wasSuspended;
  }

  /** Kills the process without any cleanup. */
  public void kill() {
    dead = true;
  }

  /** Returns whether it was killed or is paused permanently. */
  public boolean isDead() {
    return dead || pausedUntil == World.NEVER;
  }

  @Override
  public String toString() {
    return name;
  }
}
