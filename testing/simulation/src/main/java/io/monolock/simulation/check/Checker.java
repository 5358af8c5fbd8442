// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.engine.handle.HandleSnapshot;
import io.monolock.simulation.Instance;
import io.monolock.simulation.check.Coverage.State;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.simulation.world.SimulatedStore;
import io.monolock.simulation.world.StoreListener;
import io.monolock.simulation.world.World;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Records the history of a run, and passes each event to every {@link Invariant}. */
public final class Checker implements StoreListener {

  private static final int TOKEN_LENGTH = 22;

  final World world;
  final List<Server> servers;
  final DataLosses dataLosses;
  final Attempts attempts = new Attempts();
  final Coverage coverage;
  final Settings settings;
  final List<Call> calls = new ArrayList<>();
  final List<Handle> open = new ArrayList<>();
  final Map<String, TokenHistory> tokens = new LinkedHashMap<>();

  private final Invariant[] invariants;
  private final Predicate<String> tolerated;
  private final Set<String> toleratedSignatures = new LinkedHashSet<>();
  private final Disturbances disturbances = new Disturbances();
  private long order;
  private @Nullable Violation violation;

  /**
   * The properties of a run on which the invariants depend.
   *
   * @param maxSchedulingDelay the longest scheduling delay of a signal, in nanoseconds
   * @param tightTimeouts whether commands may time out without a fault
   * @param largestTtl the longest time for which a lock can be stored without an extension
   * @param servers the number of servers
   * @param isNew whether the quorum members are new, so that some may not vote yet
   * @param capabilities the features of the store
   * @param readsTokens whether every caller reads its token
   * @param kind the description of the store in violation signatures
   * @param load null unless the progress invariants apply
   */
  public record Settings(
      long maxSchedulingDelay,
      boolean tightTimeouts,
      Duration largestTtl,
      int servers,
      boolean isNew,
      SimulatedStore.Capabilities capabilities,
      boolean readsTokens,
      String kind,
      @Nullable Load load) {

    /** Returns whether calls arrive faster than the servers can run their commands. */
    boolean isFlood() {
      return load != null && load.serviceTime() > 0;
    }
  }

  /**
   * Creates a checker with an empty history.
   *
   * @param tolerated the signatures that are not reported
   */
  public Checker(
      World world,
      List<Server> servers,
      Settings settings,
      Coverage coverage,
      Predicate<String> tolerated) {
    this.world = world;
    this.servers = servers;
    this.dataLosses = new DataLosses(settings.servers, settings.largestTtl);
    this.coverage = coverage;
    this.settings = settings;
    this.tolerated = tolerated;
    this.invariants =
        Stream.concat(Stream.of(invariants(this)), progressInvariants(this, settings.load))
            .toArray(Invariant[]::new);
  }

  private static Invariant[] invariants(Checker checker) {
    return new Invariant[] {
      new MutualExclusion(checker),
      new PermitLimit(checker),
      new ValidLockIsStored(checker),
      new Fencing(checker),
      new NoExtensionAfterEnd(checker),
      new AllOrNothing(checker),
      new HoldAtLeast(checker),
      new ReleaseResult(checker),
      new KeepResult(checker),
      new NoReleaseAfterDetach(checker),
      new BusyResult(checker),
      new TimelyNotification(checker),
      new BodyResult(checker),
      new SingleTermination(checker),
      new CallbackThreads(checker),
      new LocalFifoOrder(checker),
      new CrossProcessFifoOrder(checker),
      new Starvation(checker),
      new NoIdleWaiter(checker),
      new NoSpuriousTimeout(checker),
      new BoundedCommands(checker),
      new NoLeaks(checker)
    };
  }

  private static Stream<Invariant> progressInvariants(Checker checker, @Nullable Load load) {
    if (load == null) {
      return Stream.empty();
    }
    Invariant survival = new HeldLockSurvives(checker);
    if (checker.settings.isFlood()) {
      return Stream.of(survival);
    }
    return load.keys() > 1
        ? Stream.of(survival, new EveryCallIsServed(checker, load))
        : Stream.of(
            survival,
            new IdleCapacity(checker, load),
            new Throughput(checker, load),
            new BacklogClears(checker, load),
            new InstanceStarvation(checker, load),
            new EvenWaits(checker, load),
            new SemaphoreLoad(checker, load));
  }

  /** Returns the names of all invariants, in the order in which they are checked. */
  public List<String> invariantNames() {
    return Arrays.stream(invariants)
        .map(invariant -> invariant.getClass().getSimpleName())
        .toList();
  }

  void violated(String signature, String subject, String detail) {
    if (tolerated.test(signature)) {
      toleratedSignatures.add(signature);
    } else if (violation == null) {
      String word = subject.length() == TOKEN_LENGTH ? Command.shortened(subject) : subject;
      violation = new Violation(signature, word, detail, world.now());
      world.trace("checker", () -> "VIOLATED " + signature + ": " + detail);
      world.stop();
    }
  }

  /** Reports an exception that escaped from an event. */
  public void thrown(Throwable e) {
    String where = "the world";
    for (StackTraceElement frame : e.getStackTrace()) {
      if (frame.getClassName().matches("io\\.monolock\\.(engine|quorum)\\.\\w+.*")) {
        where = frame.getClassName().replaceAll(".*\\.|\\$.*", "");
        break;
      }
    }
    violated("Thrown: " + e.getClass().getSimpleName() + " in " + where, "", e.toString());
  }

  /** Returns the signatures of the tolerated violations that occurred. */
  public Set<String> toleratedSignatures() {
    return toleratedSignatures;
  }

  /** Returns the first violation, or null if there is none. */
  public @Nullable Violation violation() {
    return violation;
  }

  /** Returns whether a call acquires its keys slot by slot, and so may yield to later callers. */
  boolean spansSlots(Call call) {
    return settings.capabilities.partitions() && call.keys.size() > 1;
  }

  TokenHistory history(String token) {
    return tokens.computeIfAbsent(token, any -> new TokenHistory());
  }

  /** Returns whether a majority of the servers and their links had no fault since that time. */
  boolean isHealthy(Instance instance, long since) {
    int healthy = 0;
    for (Server server : servers) {
      healthy += isHealthy(server, instance, since) ? 1 : 0;
    }
    return healthy >= dataLosses.majority();
  }

  /** Returns whether all servers and their links had no fault since that time. */
  boolean isFullyHealthy(Instance instance, long since) {
    return servers.stream().allMatch(server -> isHealthy(server, instance, since));
  }

  boolean isHealthy(Server server, Instance instance, long since) {
    return isHealthy(server, instance.process(), since);
  }

  boolean isHealthy(Server server, SimulatedProcess process, long since) {
    return disturbances.until(server, process) < since;
  }

  /**
   * Returns whether a documented limit lets both handles hold the key: a server lost it, a host was
   * suspended, or another process released the token. The holder cannot detect these.
   */
  boolean isExcused(Handle first, Handle second, String key) {
    return first.instance().process().wasSuspended()
        || second.instance().process().wasSuspended()
        || first.wasReleasedElsewhere()
        || second.wasReleasedElsewhere()
        || dataLosses.excusesOverlap(key, Math.min(first.since(), second.since()), world.now());
  }

  /** Returns for how long a release has kept the keys of a generated token for another process. */
  long keptForReceiver(TokenHistory history) {
    return history.handles.stream()
        .filter(handle -> handle.keepFor > 0)
        .filter(handle -> history.freedAt.size() >= dataLosses.majority())
        .mapToLong(handle -> Math.max(handle.keepFor, handle.options().holdAtLeast().toNanos()))
        .max()
        .orElse(0);
  }

  /** Returns whether each key meets the condition on a majority of the servers. */
  boolean isTrueOnMajority(LockKeys keys, BiPredicate<Server, String> condition) {
    return keys.asList().stream()
        .allMatch(
            key ->
                servers.stream().filter(server -> condition.test(server, key)).count()
                    >= dataLosses.majority());
  }

  /**
   * Returns whether a lock was valid at its release, and has been stored ever since its delivery.
   */
  boolean isStillHeld(Handle handle) {
    return handle.wasValidAtRelease
        && handle.history.freshlyGrantedAt <= handle.deliveredAt
        && isTrueOnMajority(
            handle.keys,
            (server, key) ->
                handle.isStoredOn(server, key)
                    && handle.history.notFreedAt.getOrDefault(server, -1L)
                        < handle.releaseRequestedAt);
  }

  /** Returns whether a key was force-released, or any server has lost one since that time. */
  boolean wasAnyKeyLost(LockKeys keys, long since) {
    return servers.stream()
        .anyMatch(
            server ->
                keys.asList().stream().anyMatch(key -> dataLosses.isLost(key, server, since)));
  }

  /** Returns whether the process has run, and could deliver signals, ever since that time. */
  boolean isResponsiveSince(Instance instance, long time) {
    return instance.process().isResponsiveSince(time);
  }

  /** Records that a caller subscribes. */
  public void subscribed(Call call) {
    call.requestedAt = world.now();
    call.requestOrder = order++;
    calls.add(call);
    call.options.token().ifPresent(token -> history(token).isTokenSupplied = true);
    switch (call.kind) {
      case ATTACH -> call.options.token().ifPresent(token -> history(token).attaching++);
      case FORCE_RELEASE -> {
        coverage.reached(State.FORCE_RELEASED);
        dataLosses.forced(call.keys.asList().get(0));
      }
      case CLOSE -> close(call.instance);
      case RELEASE, RELEASE_AND_KEEP -> {
        if (call.handle != null) {
          if (!call.handle.released) {
            call.handle.keepFor = call.options.holdAtLeast().toNanos();
          }
          releaseRequested(call.handle);
        }
      }
      default -> {}
    }
    world.trace(call.instance, () -> "subscribes to " + call + " " + call.options);
    for (Invariant invariant : invariants) {
      invariant.subscribed(call);
    }
  }

  private void close(Instance instance) {
    instance.close();
    if (calls.stream().anyMatch(call -> call.instance.equals(instance) && call.isQueued())) {
      coverage.reached(State.CLOSED_WITH_WAITERS);
    }
  }

  /** Returns whether a locker of the process is closing, which leaves late grants to expire. */
  boolean isClosing(SimulatedProcess process) {
    return calls.stream()
        .anyMatch(call -> call.instance.process() == process && call.instance.isClosing());
  }

  /** Records that a caller, or the end of a scope, releases a lock. */
  public void releaseRequested(Handle handle) {
    if (!handle.released) {
      handle.released = true;
      handle.releaseRequestedAt = world.now();
      handle.wasValidAtRelease = handle.isValid();
    }
    if (!handle.isDetached) {
      handle.history.releaseRequested = true;
      handle.history.releasedIn.add(handle.instance());
    }
  }

  /** Records that a caller passes its token on, because {@code releaseAndKeepFor} emitted true. */
  public void detached(Handle handle) {
    coverage.reached(State.DETACHED);
    world.trace(handle.instance(), () -> "detaches " + handle);
    handle.history.detached(world.now());
  }

  /** Records the start of a body. */
  public BodyRun onBodyStarted(Call call, Handle handle) {
    onApplicationCode("a body");
    BodyRun run = new BodyRun(handle);
    call.body = run;
    return run;
  }

  /** Records the terminal signal of a body: an error, or null for completion. */
  public void bodyEnded(BodyRun run, @Nullable Throwable problem) {
    run.ended(problem, world.now());
    releaseRequested(run.handle);
  }

  /** Records the cancellation of a body. */
  public void bodyCancelled(BodyRun run) {
    onApplicationCode("the cancellation of a body");
    run.cancelled();
    releaseRequested(run.handle);
  }

  /** Records that the library calls application code. */
  public void onApplicationCode(String what) {
    for (Invariant invariant : invariants) {
      invariant.onApplicationCode(what);
    }
  }

  private String tokenOf(Lock lock) {
    return settings.readsTokens ? lock.token() : HandleSnapshot.tokenOf(lock);
  }

  /** Returns the handle that was recorded for a lock. */
  @SuppressWarnings("ReferenceEquality") // each handle is recorded once
  public Handle handleOf(Lock lock) {
    for (Handle handle : history(tokenOf(lock)).handles) {
      if (handle.lock == lock) {
        return handle;
      }
    }
    throw new IllegalStateException("a lock that was never delivered");
  }

  void ended(Call call) {
    call.endedAt = world.now();
    if (call.kind == Call.Kind.ATTACH) {
      call.options.token().ifPresent(token -> history(token).attaching--);
    }
    if (call.error instanceof LockStoreException e) {
      coverage.reached(
          switch (e.reason()) {
            case NOT_REPLICATED -> State.NOT_REPLICATED;
            case MISUSE -> State.OTHER_MODE;
            default -> State.STORE_FAILED;
          });
    }
    world.trace(call.instance, () -> call + call.outcome());
    for (Invariant invariant : invariants) {
      invariant.ended(call);
    }
  }

  /** Records that a caller has received a lock. */
  public Handle delivered(Lock lock, Call call) {
    TokenHistory history = history(tokenOf(lock));
    Handle handle = new Handle(lock, tokenOf(lock), call, history);
    if (!history.handles.isEmpty() && !history.isTokenSupplied && !handle.isTokenSupplied) {
      coverage.reached(State.LOCAL_HANDOFF);
    }
    history.handles.add(handle);
    history.isTokenSupplied |= handle.isTokenSupplied;
    if (!history.isTokenSupplied) {
      // Discard the releases of earlier attempts.
      history.freedAt.clear();
      history.freedBy.clear();
    }
    if (call.kind == Call.Kind.ATTACH) {
      coverage.reached(State.ATTACHED);
    }
    world.trace(call.instance, () -> "has " + handle);
    for (Invariant invariant : invariants) {
      invariant.delivered(handle);
    }
    open.add(handle);
    return handle;
  }

  @Override
  public void sent(Command command) {
    world.trace(command.process(), () -> "sends " + command);
    TokenHistory history = history(command.token());
    if (history.firstSentAt < 0) {
      history.firstSentAt = world.now();
      history.process = command.process();
    }
    if (command.kind() == Command.Kind.RELEASE) {
      history.releaseSent(command, world.now());

    } else if (command.kind() == Command.Kind.TRANSFER) {
      history(command.next()).keys.addAll(command.keys().asList());
    }
    history.keys.addAll(command.keys().asList());
    for (Invariant invariant : invariants) {
      invariant.sent(command);
    }
  }

  @Override
  public void tookEffect(Server server, Command command, @Nullable Object result) {
    TokenHistory history = history(command.token());
    coverage.executed(command, result);
    if (result instanceof Grant.Busy) {
      attempts.onRefusedBy(server, command);
    }
    if (result instanceof Grant.Busy && server.data().overflows(command.keys().asList().get(0))) {
      coverage.reached(State.QUEUE_OVERFLOWED);
    }
    boolean succeeded = Boolean.TRUE.equals(result);
    switch (command.kind()) {
      case ACQUIRE -> {
        if (result instanceof Grant.Granted granted) {
          onGranted(history, server, command, granted);
        }
      }
      case TRANSFER -> {
        if (result != null) {
          history.freed(server, command, world.now());
          if (result instanceof Grant.Granted granted) {
            onGranted(history(command.next()), server, command, granted);
          }
        }
      }
      case RELEASE -> {
        if (succeeded) {
          history.freed(server, command, world.now());
        } else {
          history.notFreedAt.put(server, world.now());
        }
      }
      case EXTEND -> {
        if (succeeded) {
          history.written(server, command, world.now());
        }
      }
      default -> {}
    }
  }

  private void onGranted(
      TokenHistory history, Server server, Command command, Grant.Granted grant) {
    history.granted(server, command, world.now(), grant.fresh() ? order++ : history.grantedOrder);
    if (grant.fresh()) {
      history.freshlyGranted(server, command, world.now());
    }
  }

  @Override
  public void executed(Server server, Command command, @Nullable Object result) {
    for (Invariant invariant : invariants) {
      invariant.executed(server, command, result);
    }
  }

  @Override
  public void late(Command command) {
    coverage.reached(State.EXECUTED_LATE);
    if (command.kind() == Command.Kind.RELEASE || command.kind() == Command.Kind.TRANSFER) {
      TokenHistory history = history(command.token());
      history.releasedLate |= history.detachedAt < 0;
    }
  }

  @Override
  public void sentAgain(Command command) {
    coverage.reached(State.SENT_AGAIN);
  }

  @Override
  public void unparked(boolean granted) {
    coverage.reached(granted ? State.PARKED_ATTEMPT_GRANTED : State.PARKED_ATTEMPT_REFUSED);
  }

  @Override
  public void cutWhileParked() {
    coverage.reached(State.CUT_WHILE_PARKED);
  }

  @Override
  public void taken(String key) {
    for (Invariant invariant : invariants) {
      invariant.taken(key);
    }
  }

  @Override
  public void denied(Command command) {
    history(command.token()).denied |= command.kind() == Command.Kind.RELEASE;
    for (Invariant invariant : invariants) {
      invariant.denied(command);
    }
  }

  @Override
  public void onDataLoss(Server server, Set<String> keys) {
    dataLosses.onDataLoss(server, keys, world.now());
    disturbed(server, null, world.now());
  }

  @Override
  public void disturbed(Server server, @Nullable SimulatedProcess process, long until) {
    disturbances.add(server, process, Math.max(until, world.now()));
  }

  private void removeInvalidHandles() {
    for (int i = open.size() - 1; i >= 0; i--) {
      Handle handle = open.get(i);
      if (!handle.isValid()) {
        handle.invalidSince = world.now();
        open.remove(i);
      }
    }
  }

  /** Runs the periodic checks. Call it every few milliseconds. */
  public void tick() {
    removeInvalidHandles();
    for (Invariant invariant : invariants) {
      invariant.tick();
    }
  }

  /** Runs the checks for the time when all callers have finished. */
  public void onQuiet() {
    for (Invariant invariant : invariants) {
      invariant.onQuiet();
    }
  }

  /** Runs the checks for the time when all TTLs have expired as well. */
  public void onSettled() {
    for (Invariant invariant : invariants) {
      invariant.onSettled();
    }
  }

  /** Runs the checks for the time when all lockers have closed. */
  public void onEnd() {
    for (Invariant invariant : invariants) {
      invariant.onEnd();
    }
  }
}
