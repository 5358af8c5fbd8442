// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.simulation.world.Entry.Share;
import io.monolock.simulation.world.Keyspace.Fence;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The meaning of the library's scripts, written down anew: what each reads, checks and then writes,
 * in one step. The number of permits says how many may hold the keys at a time: with 1 a token has
 * them for itself, else it shares them.
 */
final class Scripts {

  private final Server server;
  private final Keyspace data;

  Scripts(Server server) {
    this.server = server;
    this.data = server.data();
  }

  /**
   * Takes all keys or none.
   *
   * @param turn for how long a waiter has waited, null for one that comes last
   * @param reader the connection that hears of changes of what was read, if it does
   */
  Grant acquire(
      LockKeys keys,
      String token,
      String metadata,
      Duration ttl,
      Mode mode,
      boolean fenced,
      @Nullable Turn turn,
      @Nullable Connection reader) {
    int permits = mode.permits();
    boolean shared = permits > 1;
    int ours = 0;
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      if (held != null && held.of(token) != null) {
        ours++;
        refuseOtherMode(held, shared);
      }
    }
    Refusal refusal = new Refusal();
    boolean awaited = false;
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      boolean isOurs = held != null && held.of(token) != null;
      if (isOrdered(mode) && !isOurs) {
        awaited |= data.queues().hasOthers(key, token);
        if (stand(keys, key, token, permits, turn, reader, refusal) && turn != null) {
          refusal.byShares |= held != null && held.isShared();
          continue; // it is told when it is the first one
        }
      }
      if (reader != null) {
        read(key, held, permits, keys.size() == 1 && !fenced, reader);
      }
      if (held != null && !isOurs && !held.isOpenTo(shared ? permits : 0)) {
        boolean isFull = shared && held.isShared();
        refusal.add(data.pttl(isFull ? held.firstEnd() : held.lastEnd()), held.isShared());
      }
    }
    if (refusal.busy >= 0) {
      return refusal.grant();
    }
    OptionalLong number = OptionalLong.empty();
    if (fenced) {
      number = OptionalLong.of(mint(keys, shared ? sharing(keys) : token, ours, shared));
    }
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      Share before = held == null ? null : held.of(token);
      long ends = Math.max(before == null ? 0 : before.endsAt(), data.after(ttl.toMillis()));
      put(key, held, new Share(token, metadata, ends), shared);
    }
    boolean unused = leave(keys, token);
    return new Grant.Granted(ours == 0, number, Optional.empty(), awaited);
  }

  /** Why keys are not granted: for how long, and how many come first. */
  private static final class Refusal {
    long busy = -1;
    int ahead;
    boolean byShares;

    void add(long millis, boolean shared) {
      busy = Math.max(busy, millis);
      byShares |= shared;
    }

    Grant grant() {
      return new Grant.Busy(
          busy == Entry.NEVER ? Optional.empty() : Optional.of(Duration.ofMillis(busy)),
          ahead,
          byShares);
    }
  }

  /** What is shared is always granted in the order of arrival. */
  private static boolean isOrdered(Mode mode) {
    return mode.fair() || mode.permits() > 1;
  }

  /** Whether others have to be served before; a waiter keeps its place among them. */
  private boolean stand(
      LockKeys keys,
      String key,
      String token,
      int permits,
      @Nullable Turn turn,
      @Nullable Connection reader,
      Refusal refusal) {
    if (turn != null) {
      data.queues().keep(keys, key, token, permits, turn);
    }
    Queues.Standing standing = data.queues().standing(key, token, permits, reader);
    if (standing.ahead() > 0) {
      refusal.ahead = Math.max(refusal.ahead, standing.ahead());
      refusal.add(standing.until() - server.millis(), false);
    }
    return standing.ahead() > 0;
  }

  /** Gives up the places of a token. */
  boolean leave(LockKeys keys, String token) {
    keys.asList().forEach(key -> data.queues().leave(key, token));
    return true;
  }

  /** What tells a waiter of changes later. */
  private void read(
      String key, @Nullable Entry held, int permits, boolean isPlain, Connection reader) {
    boolean isShared = held != null && held.isShared();
    if (permits == 1 ? held != null || isPlain : held != null && !isShared) {
      data.track(key, reader);
    } else if (isShared && permits != Mode.UNLIMITED) {
      data.trackHolders(key, reader);
    }
  }

  private static void refuseOtherMode(Entry held, boolean shared) {
    if (held.isShared() != shared) {
      throw new StoreFailure(Reason.MISUSE, false, "the token has the key in another way", null);
    }
  }

  private void put(String key, @Nullable Entry held, Share share, boolean shared) {
    Entry alone = Entry.alone(share.token(), share.metadata(), share.endsAt());
    if (!shared) {
      data.change(key, alone);
    } else if (held == null) {
      data.change(key, new Entry("since " + server.micros(), alone.shares()));
    } else {
      data.change(key, held.with(share));
    }
  }

  /** The name of the present time of sharing, or of the one that begins now. */
  private String sharing(LockKeys keys) {
    Entry held = data.get(keys.asList().get(0));
    return held == null ? "since " + server.micros() : held.sharing();
  }

  /** The number of a repeated acquisition, or one above all that were given for these keys. */
  private long mint(LockKeys keys, String owner, int ours, boolean shared) {
    boolean repeated = shared || ours == keys.size();
    long highest = 0;
    for (String key : keys.asList()) {
      Fence fence = data.fence(key);
      long last = fence == null ? 0 : fence.number();
      repeated &= fence != null && fence.owner().equals(owner);
      repeated &= highest == 0 || last == highest;
      highest = Math.max(highest, last);
    }
    long number = repeated ? highest : Math.max(highest + 1, server.micros());
    keys.asList().forEach(key -> data.fence(key, number, owner));
    return number;
  }

  boolean extend(LockKeys keys, String token, Duration ttl, boolean shared) {
    long ends = data.after(ttl.toMillis());
    return change(
        keys,
        token,
        shared,
        (held, share) -> share.endsAt() < ends ? held.with(until(share, ends)) : held);
  }

  boolean release(LockKeys keys, String token, Duration keepFor, boolean shared) {
    long ends = data.after(keepFor.toMillis());
    return change(
        keys,
        token,
        shared,
        (held, share) -> keepFor.isZero() ? held.without(token) : held.with(until(share, ends)));
  }

  private static Share until(Share share, long ends) {
    return new Share(share.token(), share.metadata(), ends);
  }

  private interface Change {
    @Nullable Entry of(Entry held, Share share);
  }

  /** Changes all keys if the token has every one; whether it does. */
  private boolean change(LockKeys keys, String token, boolean shared, Change change) {
    if (!holdsAll(keys, token, shared)) {
      return false;
    }
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      Share share = held == null ? null : held.of(token);
      if (held != null && share != null) {
        Entry after = change.of(held, share);
        if (!held.equals(after)) {
          data.change(key, after);
        }
      }
    }
    return true;
  }

  Duration remaining(LockKeys keys, String token, boolean shared) {
    long[] shortest = {Entry.NEVER};
    boolean isHeld =
        change(
            keys,
            token,
            shared,
            (held, share) -> {
              shortest[0] = Math.min(shortest[0], data.pttl(share.endsAt()));
              return held;
            });
    return Duration.ofMillis(isHeld && shortest[0] != Entry.NEVER ? shortest[0] : 0);
  }

  /**
   * The hand-over alone; null unless the first token holds every key. They are only freed while
   * others come before the next holder, or have more permits than it knows of.
   */
  @Nullable Grant transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      Mode mode,
      boolean fenced,
      @Nullable Turn turn) {
    boolean shared = mode.permits() > 1;
    if (!holdsAll(keys, from, shared)) {
      return null;
    }
    Refusal refusal = new Refusal();
    boolean awaited = false;
    boolean fresh = true;
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      if (shared && held != null && held.of(to) != null) {
        fresh = false;
        continue; // a holder needs neither its turn nor a free permit
      }
      if (isOrdered(mode)) {
        awaited |= data.queues().hasOthers(key, to);
        boolean unused = stand(keys, key, to, mode.permits(), turn, null, refusal);
      }
      if (shared && held != null && held.shares().size() > mode.permits()) {
        refusal.add(data.pttl(held.firstEnd()), true);
      }
    }
    if (refusal.busy >= 0) {
      boolean unused = release(keys, from, Duration.ZERO, shared);
      return refusal.grant();
    }
    OptionalLong number = fenced ? OptionalLong.of(mint(keys, to, 0, false)) : OptionalLong.empty();
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      Share before = shared && held != null ? held.of(to) : null;
      long ends = Math.max(before == null ? 0 : before.endsAt(), data.after(ttl.toMillis()));
      Share next = new Share(to, metadata, ends);
      Entry joined = shared && held != null ? held.with(next) : null;
      data.change(
          key, joined == null ? Entry.alone(to, metadata, next.endsAt()) : joined.without(from));
    }
    boolean unused = leave(keys, to);
    return new Grant.Granted(fresh, number, Optional.empty(), awaited);
  }

  boolean raiseFence(LockKeys keys, String token, long number) {
    if (!holdsAll(keys, token, false)) {
      return false;
    }
    for (String key : keys.asList()) {
      Fence fence = data.fence(key);
      if (fence == null || fence.number() < number) {
        data.fence(key, number, token);
      }
    }
    return true;
  }

  /** Those that hold the key, the longest first. */
  List<Holder> holders(String key) {
    Entry held = data.get(key);
    if (held == null) {
      return List.of();
    }
    return held.shares().stream()
        .sorted(Comparator.comparingLong(Share::endsAt).reversed())
        .map(share -> holder(key, share))
        .toList();
  }

  private Holder holder(String key, Share share) {
    boolean isLock = share.token().length() == 22;
    long pttl = data.pttl(share.endsAt());
    return new Holder(
        key,
        isLock ? Optional.of(share.metadata()) : Optional.empty(),
        pttl == Entry.NEVER ? Optional.empty() : Optional.of(Duration.ofMillis(pttl)));
  }

  boolean forceRelease(String key) {
    boolean held = data.get(key) != null;
    if (held) {
      data.change(key, null);
    }
    return held;
  }

  private boolean holdsAll(LockKeys keys, String token, boolean shared) {
    for (String key : keys.asList()) {
      Entry held = data.get(key);
      if (held == null || !held.isHeldBy(token, shared)) {
        return false;
      }
    }
    return true;
  }
}
