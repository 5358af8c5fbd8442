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
 * One connection: requests arrive in the order in which they were sent, and so do answers, neither
 * ordered against another connection. It is opened when it is first needed, and anew after a cut. A
 * script that the server does not know is sent again, behind what was sent meanwhile.
 */
public final class Connection implements Keyspace.Tracker {

  /** Beyond this, requests become events, so that the checker can end a busy loop. */
  private static final int MAX_SYNCHRONOUS_BURST = 10_000;

  private static final long LATEST_AFTER_A_CUT = 900_000_000;

  private enum State {
    CLOSED,
    OPENING,
    OPEN
  }

  /** A command, and what has become of it. */
  private static final class Call {
    final Request request;
    final MonoSink<Object> sink;
    long sentAt;
    boolean executed;
    boolean survives;
    boolean hasPopped;
    boolean over;

    Call(Request request, MonoSink<Object> sink) {
      this.request = request;
      this.sink = sink;
    }
  }

  private final Link link;
  private final World world;
  private final String name;
  private final List<Call> unsent = new ArrayList<>();
  private final List<Call> unanswered = new ArrayList<>();
  private @Nullable InvalidationListener listener;
  private Consumer<Boolean> whenEnded = wasOpen -> {};
  private boolean isTracking;

  /** Redis reports the changes that a script makes to its own connection after the reply. */
  private @Nullable List<String> afterReply;

  private State state = State.CLOSED;
  private int generation;
  private long lastRequest;
  private int burst;
  private long lastAnswer;
  private long answeredAt;

  Connection(Link link, String name) {
    this.link = link;
    this.world = link.world;
    this.name = name;
    link.server.connect(this);
  }

  /**
   * Makes this the connection for waiters.
   *
   * @param ended is told whether the connection that has ended was open
   */
  void listen(InvalidationListener target, boolean tracks, Consumer<Boolean> ended) {
    listener = target;
    isTracking = tracks;
    whenEnded = ended;
  }

  boolean isOpen() {
    return state == State.OPEN;
  }

  /** Whether nothing is on its way. */
  boolean isIdle() {
    return unsent.isEmpty() && unanswered.isEmpty();
  }

  void send(Request request, MonoSink<Object> sink) {
    Call call = new Call(request, sink);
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
      int opening = generation;
      long opened = link.isInstant() ? world.now() : link.arrival(this, true) + link.usual();
      link.process.arriveAt(opened < 0 ? World.NEVER : opened, () -> opened(opening));
    }
  }

  private void opened(int opening) {
    if (opening != generation) {
      return;
    }
    if (link.refuses()) {
      cut();
      return;
    }
    state = State.OPEN;
    answeredAt = world.now();
    List<Call> toSend = List.copyOf(unsent);
    unsent.clear();
    toSend.forEach(this::write);
    if (listener != null) {
      listener.onAllInvalidated();
    }
  }

  private void write(Call call) {
    call.sentAt = world.now();
    unanswered.add(call);
    int sending = generation;
    burst = world.now() == lastRequest ? burst + 1 : 0;
    if (link.isInstant() && burst < MAX_SYNCHRONOUS_BURST) {
      lastRequest = Math.max(lastRequest, world.now());
      execute(call, sending);
    } else {
      lastRequest = Math.max(lastRequest, link.arrival(this, true));
      world.plan(lastRequest, () -> 0, World.Role.NONE, () -> execute(call, sending));
    }
  }

  private void execute(Call call, int sending) {
    if (sending != generation && !call.survives) {
      return;
    }
    if (call.request.isParked() && !call.hasPopped) {
      call.hasPopped = true;
      link.onParked();
      link.server.blocked.pop(call.request.parkedOn(), () -> execute(call, sending));
      return;
    }
    if (!link.server.knowsScript(call.request)) {
      if (sending == generation) {
        answer(sending, () -> sendAgain(call));
      }
      return;
    }
    List<String> invalidated = new ArrayList<>();
    afterReply = invalidated;
    Object answer = executed(call, sending == generation);
    afterReply = null;
    if (sending == generation) {
      answer(sending, () -> end(call, answer));
      invalidated.forEach(this::onInvalidated);
    }
  }

  private void sendAgain(Call call) {
    if (!call.over) {
      call.request.commands().forEach(link.witness::sentAgain);
      unanswered.remove(call);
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

  /** Lets something come back, unless the connection is cut meanwhile. */
  private void answer(int sending, Runnable arrived) {
    if (link.isInstant()) {
      arrived.run();
      return;
    }
    lastAnswer = Math.max(lastAnswer, link.arrival(this, false));
    link.process.arriveAt(
        lastAnswer,
        () -> {
          if (sending == generation) {
            answeredAt = world.now();
            arrived.run();
          }
        });
  }

  private void end(Call call, @Nullable Object answer) {
    if (call.over) {
      return;
    }
    call.over = true;
    unanswered.remove(call);
    if (answer instanceof StoreFailure failure) {
      call.sink.error(failure);
    } else if (answer == null) {
      call.sink.success();
    } else {
      call.sink.success(answer);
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
      int pushing = generation;
      lastAnswer = Math.max(lastAnswer, link.arrival(this, false));
      link.process.arriveAt(
          lastAnswer,
          () -> {
            if (pushing == generation) {
              answeredAt = world.now();
              message.accept(target);
            }
          });
    }
  }

  /** Ends it; what was sent may be carried out all the same, now or later, once or twice. */
  void cut() {
    List<Call> lost = List.copyOf(unanswered);
    List<Call> neverSent = List.copyOf(unsent);
    State before = state;
    forget();
    if (before != State.CLOSED) {
      whenEnded.accept(before == State.OPEN);
    }
    lost.forEach(this::decideFate);
    link.process.arriveAt(
        world.now(),
        () -> {
          lost.forEach(call -> end(call, failure(Reason.UNKNOWN_OUTCOME)));
          neverSent.forEach(call -> end(call, failure(Reason.UNAVAILABLE)));
        });
  }

  /** Ends it without a word to its callers. */
  void forget() {
    link.server.untrack(this);
    generation++;
    state = State.CLOSED;
    unanswered.clear();
    unsent.clear();
  }

  private void decideFate(Call call) {
    if (call.hasPopped && !call.executed) {
      link.witness.cutWhileParked();
    }
    int fate = link.random.nextInt(10);
    if (!call.executed && fate < 3) {
      call.survives = true;
    } else if (fate < (call.executed ? 1 : 5)) {
      var unused = world.after(link.random.nextLong(LATEST_AFTER_A_CUT), () -> executeLate(call));
    }
  }

  private void executeLate(Call call) {
    if (!link.server.isDown()) {
      world.tell(link.server, () -> "late: " + call.request);
      call.request.commands().forEach(link.witness::late);
      var unused = executed(call, false);
    }
  }

  private StoreFailure failure(Reason reason) {
    return new StoreFailure(reason, true, this + " was cut", null);
  }

  /** Gives it up if it has answered nothing for that long though it was asked. */
  void overdue(long timeout) {
    if (isOpen()
        && !unanswered.isEmpty()
        && world.now() - unanswered.get(0).sentAt >= timeout
        && world.now() - answeredAt >= timeout) {
      cut();
    }
  }

  @Override
  public String toString() {
    return link + " " + name;
  }
}
