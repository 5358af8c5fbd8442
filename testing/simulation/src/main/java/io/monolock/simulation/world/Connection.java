// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.support.InvalidationListener;
import io.monolock.simulation.redis.Keyspace;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.MonoSink;

/**
 * One connection. Requests and replies each keep their order, but are not ordered relative to other
 * connections. It opens on first use, and again after a cut. A script that the server has not
 * cached is sent again, after the requests that were sent in the meantime, unless the call has
 * timed out; see {@code Resends}.
 */
public final class Connection implements Keyspace.Tracker {

  /** Beyond this, requests become events, so that the checker can end a busy loop. */
  private static final int MAX_SYNCHRONOUS_BURST = 10_000;

  private static final long MAX_DELAY_AFTER_CUT = 900_000_000;

  private enum State {
    CLOSED,
    OPENING,
    OPEN
  }

  /** A request and its progress. */
  private static final class Call {
    final Request request;
    final MonoSink<Object> sink;
    final long startedAt;
    long sentAt;
    boolean executed;
    boolean survives;
    boolean hasPopped;
    boolean finished;

    Call(Request request, MonoSink<Object> sink, long startedAt) {
      this.startedAt = startedAt;
      this.request = request;
      this.sink = sink;
    }
  }

  private final Link link;
  private final World world;
  private final String name;
  private final List<Call> unsent = new ArrayList<>();
  private final List<Call> inFlight = new ArrayList<>();
  private @Nullable InvalidationListener listener;
  private Consumer<Boolean> onEnded = wasOpen -> {};
  private boolean isTracking;

  /** Redis reports the changes that a script makes to its own connection after the reply. */
  private @Nullable List<String> afterReply;

  private State state = State.CLOSED;
  private int generation;
  private long lastRequest;
  private int burst;
  private long lastReply;
  private long lastReceivedAt;

  Connection(Link link, String name) {
    this.link = link;
    this.world = link.world;
    this.name = name;
    link.server.connect(this);
  }

  /**
   * Makes this the connection for waiters.
   *
   * @param ended called when the connection ends, with whether it was open
   */
  void listen(InvalidationListener target, boolean tracks, Consumer<Boolean> ended) {
    listener = target;
    isTracking = tracks;
    onEnded = ended;
  }

  boolean isOpen() {
    return state == State.OPEN;
  }

  /** Returns whether no request is pending or in flight. */
  boolean isIdle() {
    return unsent.isEmpty() && inFlight.isEmpty();
  }

  void send(Request request, MonoSink<Object> sink) {
    Call call = new Call(request, sink, world.now());
    if (isOpen()) {
      write(call);
    } else {
      unsent.add(call);
      open();
    }
  }

  void open() {
    if (state == State.CLOSED) {
      state = State.OPENING;
      int openedGeneration = generation;
      long opened =
          link.isInstant() ? world.now() : link.arrival(this, true) + link.normalLatency();
      link.process.arriveAt(opened < 0 ? World.NEVER : opened, () -> opened(openedGeneration));
    }
  }

  private void opened(int openedGeneration) {
    if (openedGeneration != generation) {
      return;
    }
    if (link.refuses()) {
      cut();
      return;
    }
    state = State.OPEN;
    lastReceivedAt = world.now();
    List<Call> toSend = List.copyOf(unsent);
    unsent.clear();
    toSend.forEach(this::write);
    if (listener != null) {
      listener.onAllInvalidated();
    }
  }

  private void write(Call call) {
    call.sentAt = world.now();
    inFlight.add(call);
    int sentGeneration = generation;
    burst = world.now() == lastRequest ? burst + 1 : 0;
    if (link.isInstant() && burst < MAX_SYNCHRONOUS_BURST) {
      lastRequest = Math.max(lastRequest, world.now());
      execute(call, sentGeneration);
    } else {
      lastRequest =
          link.server.finishTime(call.request, Math.max(lastRequest, link.arrival(this, true)));
      world.schedule(lastRequest, () -> 0, World.Role.NONE, () -> execute(call, sentGeneration));
    }
  }

  private void execute(Call call, int sentGeneration) {
    if (sentGeneration != generation && !call.survives) {
      return;
    }
    if (call.request.isParked() && !call.hasPopped) {
      call.hasPopped = true;
      link.onParked();
      link.server.blocked.pop(call.request.parkedOn(), () -> execute(call, sentGeneration));
      return;
    }
    if (!link.server.knowsScript(call.request)) {
      if (sentGeneration == generation) {
        reply(sentGeneration, () -> sendAgain(call));
      }
      return;
    }
    List<String> invalidated = new ArrayList<>();
    afterReply = invalidated;
    Object reply = executed(call, sentGeneration == generation);
    afterReply = null;
    if (sentGeneration == generation) {
      reply(sentGeneration, () -> end(call, reply));
      invalidated.forEach(this::onInvalidated);
    }
  }

  private void sendAgain(Call call) {
    if (call.startedAt <= link.timedOutUpTo) {
      end(call, new StoreFailure(Reason.SERVER_STATE, true, "NOSCRIPT after the timeout", null));
    } else if (!call.finished) {
      call.request.commands().forEach(link.storeListener::sentAgain);
      inFlight.remove(call);
      write(call);
    }
  }

  private @Nullable Object executed(Call call, boolean isConnected) {
    call.executed = true;
    try {
      return link.server.execute(call.request, isTracking && isConnected && isOpen() ? this : null);
    } catch (StoreFailure e) {
      return e;
    }
  }

  /** Delivers a reply, unless the connection is cut first. */
  private void reply(int sentGeneration, Runnable arrived) {
    if (link.isInstant()) {
      arrived.run();
      return;
    }
    lastReply = Math.max(lastReply, link.arrival(this, false));
    link.process.arriveAt(
        lastReply,
        () -> {
          if (sentGeneration == generation) {
            lastReceivedAt = world.now();
            arrived.run();
          }
        });
  }

  private void end(Call call, @Nullable Object reply) {
    if (call.finished) {
      return;
    }
    call.finished = true;
    inFlight.remove(call);
    if (reply instanceof StoreFailure failure) {
      call.sink.error(failure);
    } else if (reply == null) {
      call.sink.success();
    } else {
      call.sink.success(reply);
    }
  }

  @Override
  public void onInvalidated(String key) {
    if (afterReply != null) {
      afterReply.add(key);
    } else {
      push(target -> target.onInvalidated(key));
    }
  }

  void onFlushed() {
    push(InvalidationListener::onAllInvalidated);
  }

  private void push(Consumer<InvalidationListener> message) {
    InvalidationListener target = listener;
    if (isOpen() && isTracking && target != null) {
      int pushedGeneration = generation;
      lastReply = Math.max(lastReply, link.arrival(this, false));
      link.process.arriveAt(
          lastReply,
          () -> {
            if (pushedGeneration == generation) {
              lastReceivedAt = world.now();
              message.accept(target);
            }
          });
    }
  }

  /** Closes the connection. Requests in flight may still execute, now or later, once or twice. */
  void cut() {
    List<Call> lost = List.copyOf(inFlight);
    List<Call> neverSent = List.copyOf(unsent);
    State before = state;
    forget();
    if (before != State.CLOSED) {
      onEnded.accept(before == State.OPEN);
    }
    lost.forEach(this::maybeExecuteAfterCut);
    link.process.arriveAt(
        world.now(),
        () -> {
          lost.forEach(call -> end(call, failure(Reason.UNKNOWN_OUTCOME)));
          neverSent.forEach(call -> end(call, failure(Reason.UNAVAILABLE)));
        });
  }

  /** Closes the connection without notifying its callers. */
  void forget() {
    link.server.untrack(this);
    generation++;
    state = State.CLOSED;
    inFlight.clear();
    unsent.clear();
  }

  private void maybeExecuteAfterCut(Call call) {
    if (call.hasPopped && !call.executed) {
      link.storeListener.cutWhileParked();
    }
    int draw = link.random.nextInt(10);
    if (!call.executed && draw < 3) {
      call.survives = true;
    } else if (draw < (call.executed ? 1 : 5)) {
      var unused = world.after(link.random.nextLong(MAX_DELAY_AFTER_CUT), () -> executeLate(call));
    }
  }

  private void executeLate(Call call) {
    if (!link.server.isDown()) {
      world.trace(link.server, () -> "late: " + call.request);
      call.request.commands().forEach(link.storeListener::late);
      var unused = executed(call, false);
    }
  }

  private StoreFailure failure(Reason reason) {
    return new StoreFailure(reason, true, this + " was cut", null);
  }

  /** Cuts the connection if a request is pending and nothing was received within the timeout. */
  void overdue(long timeout) {
    if (isOpen()
        && !inFlight.isEmpty()
        && world.now() - inFlight.get(0).sentAt >= timeout
        && world.now() - lastReceivedAt >= timeout) {
      cut();
    }
  }

  @Override
  public String toString() {
    return link + " " + name;
  }
}
