// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.command.ScriptSender;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.simulation.redis.ErrorReplyException;
import io.monolock.simulation.redis.Keyspace;
import io.monolock.simulation.redis.LuaInterpreter;
import io.monolock.simulation.redis.RedisCommands;
import io.monolock.simulation.redis.RedisCommands.Writes;
import io.monolock.simulation.redis.Value;
import io.monolock.simulation.world.Command.Kind;
import io.monolock.store.Grant;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** One Redis server with its own wall clock, and the faults that it can have. */
public final class Server {

  /** A temporary state in which a server rejects some or all commands. */
  public enum ErrorState {
    LOADING,
    OUT_OF_MEMORY,
    READ_ONLY,
    BUSY,
    NO_PERMISSION
  }

  /** An action that runs before or after the nth command of a kind. */
  private record CommandHook(Kind kind, long nth, boolean before, Runnable action) {}

  private static final long QUEUE_ENTRY_TTL = 3_000_000_000L;
  private static final long MAX_EXPIRY_DELAY = 20_000_000;

  private final World world;
  private final StoreListener storeListener;
  private final String name;
  private final double rate;
  private final SplittableRandom random;
  private final Keyspace keyspace = new Keyspace(new Clock());
  private final LockState data = new LockState(keyspace);
  final BlockedClients blocked;
  private final List<Connection> connections = new ArrayList<>();
  private final List<CommandHook> hooks = new ArrayList<>();
  private final Map<Kind, Long> executed = new EnumMap<>(Kind.class);
  private final Set<String> scriptCache = new HashSet<>();
  private boolean hasAllScripts = true;

  private long commands;
  private long serviceTime;
  private long busyUntil;
  private long stepMicros = 1_700_000_000_000_000L;
  private int run = 1;
  private long confirmedAt = -1;
  private long downUntil;
  private @Nullable ErrorState errorState;
  private long errorStateUntil;

  /**
   * Creates a running, empty server.
   *
   * @param rate the speed of its clock relative to true time
   */
  public Server(
      World world, StoreListener storeListener, String name, double rate, SplittableRandom random) {
    this.world = world;
    this.storeListener = storeListener;
    this.name = name;
    this.rate = rate;
    this.random = random;
    this.blocked = new BlockedClients(world, keyspace, random);
  }

  /** Returns the number of requests that it has received. */
  public long commands() {
    return commands;
  }

  /** Pretends that the server had been running for this long before the simulation started. */
  public void age(long nanos) {
    String marker = (stepMicros - nanos / 1_000) + " " + replicationId();
    keyspace.put(ScriptSender.MARKER, Value.string(marker, Value.NO_EXPIRY));
  }

  /** Makes each command keep the server busy for this many nanoseconds. */
  public void limitPace(long nanosPerCommand) {
    serviceTime = nanosPerCommand;
  }

  /** Returns when a request that arrives at the given time has been executed. */
  long finishTime(Request request, long arrival) {
    if (serviceTime == 0) {
      return arrival;
    }
    busyUntil = Math.max(busyUntil, arrival) + serviceTime * request.commands().size();
    return busyUntil;
  }

  /** Returns a view of its locks and queues. */
  public LockState data() {
    return data;
  }

  /** Injects a fault that no real server has: every nth write is lost. */
  public void loseEveryNthWrite(int nth) {
    keyspace.loseEveryNthWrite(nth);
  }

  private final class Clock implements Keyspace.Clock {
    @Override
    public long micros() {
      return stepMicros + (long) (world.now() * rate) / 1_000;
    }

    @Override
    public long nanos() {
      return world.now();
    }

    @Override
    public void afterMillis(long millis, Runnable task) {
      long delay = (long) (millis * 1_000_000.0 / rate);
      world.inBackground(delay + random.nextLong(MAX_EXPIRY_DELAY), task);
    }
  }

  private String replicationId() {
    return name + "run" + run;
  }

  void untrack(Connection connection) {
    keyspace.untrack(connection);
  }

  void connect(Connection connection) {
    connections.add(connection);
  }

  boolean isDown() {
    return world.now() < downUntil;
  }

  /** False for the first call of a script since the cache was emptied. */
  boolean knowsScript(Request request) {
    ScriptRequest script = request.script();
    return hasAllScripts || script == null || !scriptCache.add(script.script().hash());
  }

  /** Empties the script cache, like {@code SCRIPT FLUSH}. */
  public void flushScripts() {
    hasAllScripts = false;
    scriptCache.clear();
  }

  /**
   * Executes a request, and returns its reply or throws a {@link StoreFailure}.
   *
   * @param tracker null on a connection without tracking
   */
  Object execute(Request request, Keyspace.@Nullable Tracker tracker) {
    commands++;
    List<Command> all = request.commands();
    Kind kind = all.get(0).kind();
    long nth = executed.merge(kind, 1L, Long::sum);
    runHook(kind, nth, true);
    Object reply;
    try {
      reply = reply(request, tracker);
    } catch (ErrorReplyException e) {
      world.trace(
          this, () -> "refuses " + request + " of " + all.get(0).process() + ": " + e.getMessage());
      ErrorReply error = ErrorReply.of(e.getMessage());
      if (error.reason() == Reason.PERMISSION) {
        all.forEach(storeListener::denied);
      } else if (error.reason() == Reason.SERVER_STATE && !error.isTransient()) {
        throw new IllegalStateException(request + " failed: " + e.getMessage(), e);
      }
      throw new StoreFailure(
          error.reason(), error.isTransient(), name + ": " + e.getMessage(), null);
    }
    // The commands of a batch take effect together, so none is checked before all are known.
    List<@Nullable Object> results = new ArrayList<>();
    for (int i = 0; i < all.size(); i++) {
      results.add(request.result(i, reply));
      storeListener.tookEffect(this, all.get(i), results.get(i));
    }
    for (int i = 0; i < all.size(); i++) {
      Command command = all.get(i);
      Object result = results.get(i);
      world.trace(
          this,
          () -> command + " of " + command.process() + ": " + (result == null ? "-" : result));
      storeListener.executed(this, command, result);
      if (request.isParked()) {
        storeListener.unparked(result instanceof Grant.Granted);
      }
    }
    if (kind == Kind.SIGNAL) {
      var unused = world.after(0, blocked::serve);
    }
    runHook(kind, nth, false);
    return reply;
  }

  private Object reply(Request request, Keyspace.@Nullable Tracker tracker) {
    ErrorState activeError = world.now() < errorStateUntil ? errorState : null;
    Writes writes =
        activeError == null
            ? Writes.ALL
            : switch (activeError) {
              case OUT_OF_MEMORY -> Writes.OUT_OF_MEMORY;
              case READ_ONLY -> Writes.READ_ONLY;
              case LOADING, BUSY -> throw new ErrorReplyException(activeError + " try again later");
              case NO_PERMISSION -> throw new ErrorReplyException("NOPERM for this user");
            };
    ScriptRequest script = request.script();
    return script == null
        ? writes != Writes.READ_ONLY && isReplicated()
        : Objects.requireNonNull(
            LuaInterpreter.run(
                script, new RedisCommands(keyspace, replicationId(), writes, tracker)));
  }

  /** Decides whether a replica has all writes so far, which is true nine times in ten. */
  boolean isReplicated() {
    boolean reached = random.nextInt(10) > 0;
    confirmedAt = reached ? world.now() : confirmedAt;
    return reached;
  }

  /** Runs an action right before or after the nth command of a kind, counted from now. */
  public void addCommandHook(Kind kind, int nth, boolean before, Runnable action) {
    hooks.add(new CommandHook(kind, executed.getOrDefault(kind, 0L) + nth, before, action));
  }

  private void runHook(Kind kind, long nth, boolean before) {
    for (int i = 0; i < hooks.size(); i++) {
      CommandHook addCommandHook = hooks.get(i);
      if (addCommandHook.kind == kind
          && addCommandHook.nth == nth
          && addCommandHook.before == before) {
        hooks.remove(i);
        addCommandHook.action.run();
        return;
      }
    }
  }

  /** Closes all connections, and refuses new ones until the given time. */
  public void goDown(long until) {
    world.trace(this, () -> "is down until " + until);
    downUntil = until;
    blocked.clear();
    connections.forEach(Connection::cut);
    storeListener.disturbed(this, null, until);
  }

  /** Restarts the server, with or without its data. */
  public void restart(long duration, boolean empty) {
    goDown(world.now() + duration);
    run++;
    flushScripts();
    if (empty) {
      flush();
    } else {
      storeListener.onDataLoss(this, Set.of());
    }
  }

  /** Deletes all data. */
  public void flush() {
    world.trace(this, () -> "loses all data");
    Set<String> lost = data.keys();
    keyspace.flush();
    connections.forEach(Connection::onFlushed);
    storeListener.onDataLoss(this, lost);
  }

  /** Promotes a replica that lacks the latest writes, except those that it has confirmed. */
  public void failOver(long lag, long duration) {
    goDown(world.now() + duration);
    run++;
    flushScripts();
    Set<String> undone = keyspace.undoSince(Math.max(confirmedAt + 1, world.now() - lag));
    world.trace(this, () -> "fails over and loses the latest writes to " + undone);
    if (undone.removeIf(key -> key.contains(KeyNames.QUEUE))) {
      storeListener.disturbed(this, null, world.now() + QUEUE_ENTRY_TTL);
    }
    undone.remove(ScriptSender.MARKER);
    storeListener.onDataLoss(
        this,
        undone.stream().map(LockState::lockKeyOf).collect(Collectors.toCollection(TreeSet::new)));
  }

  /** Moves the wall clock forward or backward. */
  public void stepClock(long step) {
    world.trace(this, () -> "clock jumps by " + step / 1_000_000 + " ms");
    Set<String> before = data.keys();
    boolean hasQueues = !data.queuedKeys().isEmpty();
    stepMicros += step / 1_000;
    keyspace.onClockStep();
    storeListener.onDataLoss(this, before);
    // Until then, the order of the queue entries does not match the ages of their waiters.
    storeListener.disturbed(
        this, null, world.now() + (hasQueues ? QUEUE_ENTRY_TTL + Math.max(0, -step) : 0));
  }

  /** Rejects some or all commands for a while. */
  public void enterErrorState(ErrorState kind, long duration) {
    world.trace(this, () -> "is " + kind + " for " + duration / 1_000_000 + " ms");
    errorState = kind;
    errorStateUntil = world.now() + duration;
    storeListener.disturbed(this, null, errorStateUntil);
  }

  /** Writes a free key as a client other than Monolock. Zero milliseconds mean no TTL. */
  public boolean setIfAbsent(String key, String value, long millis) {
    if (keyspace.get(key) != null) {
      return false;
    }
    world.trace(this, () -> "SET " + key + " " + value + " NX PX " + millis);
    keyspace.put(
        key, Value.string(value, millis == 0 ? Value.NO_EXPIRY : keyspace.millis() + millis));
    storeListener.taken(key);
    return true;
  }

  /** Deletes a key as a client other than Monolock, if it has the given value. */
  public void deleteIf(String key, String value) {
    Entry entry = data.get(key);
    if (entry != null && entry.isHeldBy(value, false)) {
      world.trace(this, () -> "DEL " + key);
      keyspace.put(key, null);
    }
  }

  @Override
  public String toString() {
    return name;
  }
}
