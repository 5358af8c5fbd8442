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

/** One Redis with a time of day of its own, and what may become of it. */
public final class Server {

  /** What a server may be unable to do for a while. */
  public enum Trouble {
    LOADING,
    OUT_OF_MEMORY,
    READ_ONLY,
    BUSY,
    NO_PERMISSION
  }

  /** Something that is to happen with the nth command of a kind. */
  private record Ambush(Kind kind, long nth, boolean before, Runnable action) {}

  private static final long QUEUE_ENTRY_TTL = 3_000_000_000L;
  private static final long LATEST_PUSH_OF_AN_END = 20_000_000;

  private final World world;
  private final Witness witness;
  private final String name;
  private final double rate;
  private final SplittableRandom random;
  private final Keyspace keyspace = new Keyspace(new Clock());
  private final LockState data = new LockState(keyspace);
  final BlockedClients blocked;
  private final List<Connection> connections = new ArrayList<>();
  private final List<Ambush> ambushes = new ArrayList<>();
  private final Map<Kind, Long> executed = new EnumMap<>(Kind.class);
  private final Set<String> scriptCache = new HashSet<>();
  private boolean hasAllScripts = true;

  private long commands;
  private long stepMicros = 1_700_000_000_000_000L;
  private int run = 1;
  private long confirmedAt = -1;
  private long downUntil;
  private @Nullable Trouble trouble;
  private long troubledUntil;

  /**
   * A server that runs from now on, and is empty.
   *
   * @param rate how many microseconds of its clock one true microsecond has
   */
  public Server(World world, Witness witness, String name, double rate, SplittableRandom random) {
    this.world = world;
    this.witness = witness;
    this.name = name;
    this.rate = rate;
    this.random = random;
    this.blocked = new BlockedClients(world, keyspace, random);
  }

  /** How many commands it has been sent. */
  public long commands() {
    return commands;
  }

  /** It has run for so long before the world began. */
  public void age(long nanos) {
    String marker = (stepMicros - nanos / 1_000) + " " + replicationId();
    keyspace.put(ScriptSender.MARKER, Value.string(marker, Value.NO_EXPIRY));
  }

  /** What it keeps. */
  public LockState data() {
    return data;
  }

  /** Injects a fault that no real server has: every nth write is lost. */
  public void loseEach(int nth) {
    keyspace.loseEach(nth);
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
      world.inBackground(delay + random.nextLong(LATEST_PUSH_OF_AN_END), task);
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

  /** Loses its scripts, as by SCRIPT FLUSH. */
  public void forgetScripts() {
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
    spring(kind, nth, true);
    Object reply;
    try {
      reply = reply(request, tracker);
    } catch (ErrorReplyException e) {
      world.tell(
          this, () -> "refuses " + request + " of " + all.get(0).process() + ": " + e.getMessage());
      ErrorReply error = ErrorReply.of(e.getMessage());
      if (error.reason() == Reason.PERMISSION) {
        all.forEach(witness::denied);
      } else if (error.reason() == Reason.SERVER_STATE && !error.isTransient()) {
        throw new IllegalStateException(request + " failed: " + e.getMessage(), e);
      }
      throw new StoreFailure(
          error.reason(), error.isTransient(), name + ": " + e.getMessage(), null);
    }
    // The commands of a batch take effect together, so none is checked before all are known.
    List<@Nullable Object> answers = new ArrayList<>();
    for (int i = 0; i < all.size(); i++) {
      answers.add(request.answer(i, reply));
      witness.tookEffect(this, all.get(i), answers.get(i));
    }
    for (int i = 0; i < all.size(); i++) {
      Command command = all.get(i);
      Object answer = answers.get(i);
      world.tell(
          this,
          () -> command + " of " + command.process() + ": " + (answer == null ? "-" : answer));
      witness.executed(this, command, answer);
      if (request.isParked()) {
        witness.unparked(answer instanceof Grant.Granted);
      }
    }
    if (kind == Kind.SIGNAL) {
      var unused = world.after(0, blocked::serve);
    }
    spring(kind, nth, false);
    return reply;
  }

  private Object reply(Request request, Keyspace.@Nullable Tracker tracker) {
    Trouble present = world.now() < troubledUntil ? trouble : null;
    Writes writes =
        present == null
            ? Writes.ALL
            : switch (present) {
              case OUT_OF_MEMORY -> Writes.OUT_OF_MEMORY;
              case READ_ONLY -> Writes.READ_ONLY;
              case LOADING, BUSY -> throw new ErrorReplyException(present + " try again later");
              case NO_PERMISSION -> throw new ErrorReplyException("NOPERM for this user");
            };
    ScriptRequest script = request.script();
    return script == null
        ? writes != Writes.READ_ONLY && isReplicated()
        : Objects.requireNonNull(
            LuaInterpreter.run(
                script, new RedisCommands(keyspace, replicationId(), writes, tracker)));
  }

  /** Whether a replica has what was written so far; it often does. */
  boolean isReplicated() {
    boolean reached = random.nextInt(10) > 0;
    confirmedAt = reached ? world.now() : confirmedAt;
    return reached;
  }

  /** Does something right before or after the nth command of a kind from now on. */
  public void ambush(Kind kind, int nth, boolean before, Runnable action) {
    ambushes.add(new Ambush(kind, executed.getOrDefault(kind, 0L) + nth, before, action));
  }

  private void spring(Kind kind, long nth, boolean before) {
    for (int i = 0; i < ambushes.size(); i++) {
      Ambush ambush = ambushes.get(i);
      if (ambush.kind == kind && ambush.nth == nth && ambush.before == before) {
        ambushes.remove(i);
        ambush.action.run();
        return;
      }
    }
  }

  /** Ends the connections to it, and takes no new ones until then. */
  public void goDown(long until) {
    world.tell(this, () -> "is down until " + until);
    downUntil = until;
    blocked.clear();
    connections.forEach(Connection::cut);
    witness.disturbed(this, null, until);
  }

  /** Is killed and started again, with what it had or without. */
  public void restart(long duration, boolean empty) {
    goDown(world.now() + duration);
    run++;
    forgetScripts();
    if (empty) {
      flush();
    } else {
      witness.forgot(this, Set.of());
    }
  }

  /** Loses everything. */
  public void flush() {
    world.tell(this, () -> "loses everything");
    Set<String> lost = data.keys();
    keyspace.flush();
    connections.forEach(Connection::onFlushed);
    witness.forgot(this, lost);
  }

  /** Another one takes over, which lacks what was written last, but what it has confirmed. */
  public void failOver(long lag, long duration) {
    goDown(world.now() + duration);
    run++;
    forgetScripts();
    Set<String> undone = keyspace.undoSince(Math.max(confirmedAt + 1, world.now() - lag));
    world.tell(this, () -> "is another one now, which lacks the last of " + undone);
    if (undone.removeIf(key -> key.contains(KeyNames.QUEUE))) {
      witness.disturbed(this, null, world.now() + QUEUE_ENTRY_TTL);
    }
    undone.remove(ScriptSender.MARKER);
    witness.forgot(
        this,
        undone.stream().map(LockState::lockKeyOf).collect(Collectors.toCollection(TreeSet::new)));
  }

  /** Its time of day jumps. */
  public void stepClock(long step) {
    world.tell(this, () -> "jumps by " + step / 1_000_000 + " ms");
    Set<String> before = data.keys();
    boolean hasQueues = !data.queuedKeys().isEmpty();
    stepMicros += step / 1_000;
    keyspace.onClockStep();
    witness.forgot(this, before);
    // places are in an order until then that the ages of their waiters do not explain
    witness.disturbed(
        this, null, world.now() + (hasQueues ? QUEUE_ENTRY_TTL + Math.max(0, -step) : 0));
  }

  /** Refuses some commands, or all, for a while. */
  public void trouble(Trouble kind, long duration) {
    world.tell(this, () -> "is " + kind + " for " + duration / 1_000_000 + " ms");
    trouble = kind;
    troubledUntil = world.now() + duration;
    witness.disturbed(this, null, troubledUntil);
  }

  /** A client of another kind writes a key if it is free; zero milliseconds are for ever. */
  public boolean setIfAbsent(String key, String value, long millis) {
    if (keyspace.get(key) != null) {
      return false;
    }
    world.tell(this, () -> "SET " + key + " " + value + " NX PX " + millis);
    keyspace.put(
        key, Value.string(value, millis == 0 ? Value.NO_EXPIRY : keyspace.millis() + millis));
    witness.taken(key);
    return true;
  }

  /** A client of another kind deletes what it wrote. */
  public void deleteIf(String key, String value) {
    Entry entry = data.get(key);
    if (entry != null && entry.isHeldBy(value, false)) {
      world.tell(this, () -> "DEL " + key);
      keyspace.put(key, null);
    }
  }

  @Override
  public String toString() {
    return name;
  }
}
