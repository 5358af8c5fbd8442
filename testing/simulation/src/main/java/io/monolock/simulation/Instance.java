// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.ReactiveLocker;
import io.monolock.engine.LockerSnapshot;
import io.monolock.simulation.world.Link;
import io.monolock.simulation.world.SimulatedProcess;
import java.time.Duration;
import java.util.List;

/** A running process with its locker. After a crash, a new instance replaces it. */
public final class Instance {

  private final int processIndex;
  private final SimulatedProcess process;
  private final ReactiveLocker locker;
  private final LockerSnapshot snapshot;
  private final List<Link> links;
  private final Duration memberTimeout;
  private boolean closing;

  Instance(
      int processIndex,
      SimulatedProcess process,
      ReactiveLocker locker,
      LockerSnapshot snapshot,
      List<Link> links,
      Duration memberTimeout) {
    this.processIndex = processIndex;
    this.process = process;
    this.locker = locker;
    this.snapshot = snapshot;
    this.links = List.copyOf(links);
    this.memberTimeout = memberTimeout;
  }

  int processIndex() {
    return processIndex;
  }

  public SimulatedProcess process() {
    return process;
  }

  ReactiveLocker locker() {
    return locker;
  }

  /** Returns the internal state of the locker. */
  public LockerSnapshot snapshot() {
    return snapshot;
  }

  List<Link> links() {
    return links;
  }

  /** Returns the timeout for a quorum member. It is tripled until the member's first reply. */
  public Duration memberTimeout() {
    return memberTimeout;
  }

  /** Marks this instance as closing, so that it starts no more operations. */
  public void close() {
    closing = true;
  }

  /** Returns whether its locker was asked to close. */
  public boolean isClosing() {
    return closing;
  }

  /** Returns the highest normal one-way latency of its links. */
  public long normalLatency() {
    return links.stream().mapToLong(Link::normalLatency).max().orElse(0);
  }

  /** Returns whether one of its links had a latency spike since the given time. */
  public boolean hadLatencySpikeSince(long time) {
    return links.stream().anyMatch(link -> link.hadLatencySpikeSince(time));
  }

  /** Returns the number of servers to which it has a command in flight. */
  public int commandsInFlight() {
    return (int) links.stream().filter(link -> !link.isIdle()).count();
  }

  @Override
  public String toString() {
    return process.toString();
  }
}
