// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;

/**
 * The true time and the event loop of a simulation: one queue, one thread, no sleeping. Events with
 * the same time run in the order in which they were scheduled.
 */
public final class World {

  /** A time that is never reached. */
  public static final long NEVER = Long.MAX_VALUE;

  private static final Gate OPEN = () -> 0;

  private static final int MIN_PURGE_SIZE = 256;

  /** The thread of a real process on which the current event would run. */
  public enum Role {
    NONE,
    CALLER,
    SIGNALS,
    TIMER,
    EVENT_LOOP
  }

  /** Delays events. */
  interface Gate {
    /** Returns when events may run: now or earlier for no delay, {@link #NEVER} to drop them. */
    long opensAt();
  }

  private final PriorityQueue<Event> later = new PriorityQueue<>();
  private final ArrayDeque<Event> immediate = new ArrayDeque<>();
  private final List<TraceLine> trace = new ArrayList<>();
  private final boolean isTraced;
  private final Consumer<Throwable> errorHandler;
  private Role role = Role.NONE;
  private boolean stopped;
  private long now;
  private long nextSequence;
  private long eventCount;
  private long foreground;
  private int purgeAt = MIN_PURGE_SIZE;

  private record TraceLine(long time, String subject, String text) {
    boolean contains(String word) {
      return subject.contains(word) || text.contains(word);
    }

    @Override
    public String toString() {
      return String.format(Locale.ROOT, "%11.3f ms  %-14s %s", time / 1e6, subject, text);
    }
  }

  /**
   * Creates a world at time zero, without events.
   *
   * @param isTraced whether to record a trace
   * @param errorHandler receives the exceptions that events throw
   */
  public World(boolean isTraced, Consumer<Throwable> errorHandler) {
    this.isTraced = isTraced;
    this.errorHandler = errorHandler;
  }

  /** Returns the nanoseconds since the start. */
  public long now() {
    return now;
  }

  /** Returns the number of events that have run. */
  public long eventCount() {
    return eventCount;
  }

  /** Returns the thread on which the current event runs. */
  public Role role() {
    return role;
  }

  /** Adds a line to the trace, if tracing is enabled. */
  public void trace(Object subject, Supplier<String> text) {
    if (isTraced) {
      trace.add(new TraceLine(now, subject.toString(), text.get()));
    }
  }

  /** Returns the trace lines that contain the word; all lines if it is empty. */
  public List<String> trace(String word) {
    return trace.stream().filter(line -> line.contains(word)).map(TraceLine::toString).toList();
  }

  /** Stops running events. */
  public void stop() {
    stopped = true;
  }

  /** Schedules an event that is independent of the state of any process. */
  public Disposable after(long delay, Runnable action) {
    return schedule(now + delay, OPEN, Role.NONE, action);
  }

  /** Schedules an event that runs only while foreground events are pending. */
  public void inBackground(long delay, Runnable action) {
    later.add(new Event(now + delay, OPEN, Role.NONE, false, action));
  }

  Event schedule(long time, Gate gate, Role thread, Runnable action) {
    Event event = new Event(Math.max(time, now), gate, thread, true, action);
    foreground++;
    if (event.time == now) {
      immediate.add(event);
    } else {
      later.add(event);
      if (later.size() > purgeAt) {
        purgeDisposed();
      }
    }
    return event;
  }

  /** Most timeouts are disposed long before they are due, and would slow down the queue. */
  private void purgeDisposed() {
    later.removeIf(
        event -> {
          foreground -= event.isDisposed() && event.isForeground ? 1 : 0;
          return event.isDisposed();
        });
    purgeAt = Math.max(MIN_PURGE_SIZE, 2 * later.size());
  }

  /** Runs the events up to the given time, or until no foreground event is left. */
  public void runUntil(long end) {
    Event event;
    while (!stopped && foreground > 0 && (event = next(end)) != null) {
      now = event.time;
      event.fire();
    }
    now = stopped ? now : Math.max(now, end);
  }

  private @Nullable Event next(long end) {
    Event event = later.peek();
    boolean isLater = event != null && event.time > now;
    if (event == null || (isLater && !immediate.isEmpty())) {
      return immediate.poll();
    }
    return event.time <= end ? later.poll() : null;
  }

  /** A scheduled action, which runs once unless it is disposed first. */
  final class Event implements Comparable<Event>, Disposable {

    private long time;
    private long sequence = nextSequence++;
    private final Gate gate;
    private final Role thread;
    private final boolean isForeground;
    private @Nullable Runnable action;

    private Event(long time, Gate gate, Role thread, boolean isForeground, Runnable action) {
      this.time = time;
      this.gate = gate;
      this.thread = thread;
      this.isForeground = isForeground;
      this.action = action;
    }

    private void fire() {
      Runnable pending = action;
      long opens = pending == null ? NEVER : gate.opensAt();
      if (pending != null && opens > now && opens != NEVER) {
        time = opens;
        sequence = nextSequence++;
        later.add(this);
        return;
      }
      foreground -= isForeground ? 1 : 0;
      if (pending != null && opens != NEVER) {
        action = null;
        eventCount++;
        role = thread;
        try {
          pending.run();
        } catch (Throwable e) {
          errorHandler.accept(e);
        }
        role = Role.NONE;
      }
    }

    @Override
    public void dispose() {
      action = null;
    }

    @Override
    public boolean isDisposed() {
      return action == null;
    }

    @Override
    public int compareTo(Event other) {
      int byTime = Long.compare(time, other.time);
      return byTime != 0 ? byTime : Long.compare(sequence, other.sequence);
    }
  }
}
