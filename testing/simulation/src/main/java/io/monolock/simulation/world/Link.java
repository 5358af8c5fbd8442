// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/** The network path between one process and one server, and its connections. */
public final class Link {

  /**
   * The one-way latency of a link.
   *
   * @param minLatency the lowest latency, in nanoseconds
   * @param maxLatency the highest latency, except for spikes
   * @param spikes how many messages in a thousand take up to ten times as long
   * @param waitFactor the latency multiplier of the wait connection
   * @param isInstant whether replies arrive synchronously
   */
  public record Latency(
      long minLatency, long maxLatency, int spikes, int waitFactor, boolean isInstant) {}

  final World world;
  final SimulatedProcess process;
  final Server server;
  final StoreListener storeListener;
  final Connection work;
  final Connection wait;
  final Connection grants;
  final List<Connection> parking;
  final SplittableRandom random;

  /** The latest start of a call that the store regards as timed out. */
  long timedOutUpTo = Long.MIN_VALUE;

  private final Latency latency;
  private final List<Runnable> onParking = new ArrayList<>();
  private long mutedUntil;
  private boolean mutesRequests;
  private boolean mutesReplies;
  private long refusedUntil;
  private double latencyFactor = 1;
  private long lateUntil = -1;

  /** Creates a healthy link. */
  public Link(
      World world,
      SimulatedProcess process,
      Server server,
      StoreListener storeListener,
      Latency latency,
      SplittableRandom random) {
    this.world = world;
    this.process = process;
    this.server = server;
    this.storeListener = storeListener;
    this.latency = latency;
    this.random = random;
    this.work = new Connection(this, "work");
    this.wait = new Connection(this, "wait");
    this.grants = new Connection(this, "grants");
    this.parking = List.of(new Connection(this, "parking1"), new Connection(this, "parking2"));
  }

  /** Runs the action once, when the server next starts to hold back a parked attempt. */
  public void onNextParking(Runnable action) {
    onParking.add(action);
  }

  void onParked() {
    onParking.forEach(Runnable::run);
    onParking.clear();
  }

  List<Connection> connections() {
    return Stream.concat(Stream.of(work, wait, grants), parking.stream()).toList();
  }

  boolean isInstant() {
    return latency.isInstant && world.now() >= mutedUntil;
  }

  boolean refuses() {
    return world.now() < refusedUntil || server.isDown();
  }

  /** Returns the arrival time of a message that is sent now. */
  long arrival(Connection connection, boolean isRequest) {
    long delay =
        (long)
            ((latency.minLatency + random.nextLong(latency.maxLatency - latency.minLatency + 1))
                * latencyFactor);
    if (random.nextInt(1_000) < latency.spikes) {
      delay *= 1 + random.nextInt(10);
      lateUntil = Math.max(lateUntil, world.now() + delay * latency.waitFactor);
    }
    boolean isMuted = world.now() < mutedUntil && (isRequest ? mutesRequests : mutesReplies);
    long start = isMuted ? mutedUntil : world.now();
    return start == World.NEVER
        ? start
        : start + delay * (connection == wait ? latency.waitFactor : 1);
  }

  /** Returns the highest current latency, except for spikes. */
  public long normalLatency() {
    return (long) (latency.maxLatency * latencyFactor * latency.waitFactor);
  }

  /** Returns whether a message with a latency spike was in flight since the given time. */
  public boolean hadLatencySpikeSince(long time) {
    return lateUntil >= time;
  }

  /** Returns whether both links lead to the same server. */
  public boolean leadsTo(Link other) {
    return server.equals(other.server);
  }

  /** Returns whether no request is pending or in flight. */
  public boolean isIdle() {
    return connections().stream().allMatch(Connection::isIdle);
  }

  /** Closes all connections. */
  public void cut() {
    trace("cut");
    connections().forEach(Connection::cut);
    disturbed(Math.max(world.now(), refusedUntil));
  }

  /** Closes either the work connection or the wait connection. */
  public void cut(boolean onlyWork) {
    trace(onlyWork ? "work connection cut" : "wait connection cut");
    (onlyWork ? work : wait).cut();
    disturbed(world.now());
  }

  /** Holds back the messages of one or both directions until the given time. */
  public void mute(long until, boolean requests, boolean replies) {
    trace("mute until " + until + (requests ? " requests" : "") + (replies ? " replies" : ""));
    mutedUntil = until;
    mutesRequests = requests;
    mutesReplies = replies;
    disturbed(until);
  }

  /** Closes all connections, and refuses new ones until the given time. */
  public void refuse(long until) {
    refusedUntil = until;
    cut();
  }

  /** Multiplies the latency for a while. */
  public void slowDown(double factor, long duration) {
    trace("slower by " + factor);
    latencyFactor = factor;
    disturbed(world.now() + duration + 20 * normalLatency());
    var unused = world.after(duration, () -> latencyFactor = 1);
  }

  private void disturbed(long until) {
    storeListener.disturbed(server, process, until);
  }

  private void trace(String text) {
    world.trace(this, () -> text);
  }

  @Override
  public String toString() {
    return process + "-" + server;
  }
}
