// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.command.KeyNames;
import io.monolock.redis.support.LuaScript;
import io.monolock.simulation.redis.Keyspace;
import io.monolock.simulation.redis.Value;
import io.monolock.store.LockStore;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the holders and queues of a server for the invariants, in the formats of
 * docs/contributing/redis-layout.md. It changes nothing. Simulated lock keys contain no colon.
 */
public final class LockState {
  private static final String SHARED = "monolock:shared:";
  private static final double BAND_WIDTH = 0x1p52;
  private static final int DIGEST_LENGTH = 17;
  private static final Map<String, Integer> BANDS = Map.of("x", -2, "p", -1, "s", 0, "e", 1);

  /** A queue entry, with its arrival in microseconds and its expiry in milliseconds. */
  private record Waiter(String token, long arrival, long expiry) {}

  private final Keyspace keyspace;
  private final Map<String, String> digests = new HashMap<>();

  LockState(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  /** Returns the lock key to which a Redis key belongs. */
  static String lockKeyOf(String name) {
    int colon = name.indexOf(':');
    return colon < 0 ? name : name.substring(0, colon);
  }

  /** Returns the holders of a key, or null if it is free. */
  public @Nullable Entry get(String key) {
    Value lock = keyspace.peek(key);
    if (lock == null) {
      return null;
    }
    String text = lock.text();
    if (!text.startsWith(SHARED)) {
      String token = text.substring(0, Math.min(text.length(), LockStore.TOKEN_LENGTH));
      return new Entry(false, List.of(new Entry.Share(token, lock.expiresAt())));
    }
    List<Entry.Share> shares = new ArrayList<>();
    long now = keyspace.millis();
    Map<String, Double> members = scores(key + KeyNames.HOLDERS);
    Map<String, String> owners = ownersByDigest(members.keySet());
    members.forEach(
        (member, expiry) -> {
          if (expiry > now) {
            shares.add(new Entry.Share(ownerOf(member, owners), expiry.longValue()));
          }
        });
    shares.sort(Comparator.comparing(Entry.Share::token));
    return new Entry(true, shares);
  }

  /** Returns the lock keys that are held. */
  public Set<String> keys() {
    Set<String> keys = keyspace.keys();
    keys.removeIf(key -> key.contains(":"));
    return keys;
  }

  /** Returns the lock keys that have a queue. */
  public Set<String> queuedKeys() {
    return keyspace.keys().stream()
        .filter(name -> name.endsWith(KeyNames.QUEUE))
        .map(LockState::lockKeyOf)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Returns the tokens in the queue of a key whose entries have not expired. */
  public Set<String> waitersFor(String key) {
    return queue(key).stream().map(Waiter::token).collect(Collectors.toCollection(TreeSet::new));
  }

  /** Returns whether the queue of a key has outgrown its hash. */
  public boolean overflows(String key) {
    return keyspace.peek(key + KeyNames.OVERFLOW) != null;
  }

  /**
   * Returns whether another waiter may be ahead of a caller that has waited this many nanoseconds.
   *
   * @param token null if it is unknown; one of the entries then counts as the caller's own
   */
  public boolean isAwaited(String key, long waited, @Nullable String token) {
    long arrival = keyspace.micros() - waited / 1_000 + waited / 50_000 + 1_000;
    Stream<Waiter> earlier = queue(key).stream().filter(waiter -> waiter.arrival <= arrival);
    // Another caller with the same token may have removed the entry that they share.
    return token == null
        ? earlier.count() > 1
        : earlier.anyMatch(other -> !other.token.equals(token));
  }

  private List<Waiter> queue(String key) {
    Value hash = keyspace.peek(key + KeyNames.QUEUE);
    if (hash == null) {
      return List.of();
    }
    List<Waiter> waiters = new ArrayList<>();
    hash.fields()
        .forEach(
            (token, entry) -> {
              if (token.length() == LockStore.TOKEN_LENGTH) {
                String[] words = entry.split(" ", -1);
                waiters.add(new Waiter(token, Long.parseLong(words[0]), Long.parseLong(words[1])));
              }
            });
    Map<String, Double> overflow = scores(key + KeyNames.OVERFLOW);
    for (String member : overflow.keySet()) {
      if (!member.startsWith("e:")) {
        String token = member.substring(2);
        waiters.add(new Waiter(token, time(overflow, member), time(overflow, "e:" + token)));
      }
    }
    waiters.removeIf(waiter -> waiter.expiry <= keyspace.millis());
    return List.copyOf(waiters);
  }

  /** The extra members of a weighted holder start with part of its token's SHA-1. */
  private Map<String, String> ownersByDigest(Set<String> members) {
    if (members.stream().noneMatch(LockState::isExtra)) {
      return Map.of();
    }
    return members.stream()
        .filter(member -> !isExtra(member))
        .collect(
            Collectors.toMap(
                token -> digests.computeIfAbsent(token, LockState::digestOf), token -> token));
  }

  private static String digestOf(String token) {
    return LuaScript.sha1(token).substring(0, DIGEST_LENGTH);
  }

  private static String ownerOf(String member, Map<String, String> owners) {
    return isExtra(member)
        ? owners.getOrDefault(member.substring(1, 1 + DIGEST_LENGTH), member)
        : member;
  }

  private static boolean isExtra(String member) {
    return member.startsWith("#");
  }

  private static long time(Map<String, Double> overflow, String member) {
    double offset = BANDS.getOrDefault(member.substring(0, 1), 0) * BAND_WIDTH;
    return (long) (overflow.getOrDefault(member, offset) - offset);
  }

  private Map<String, Double> scores(String name) {
    Value set = keyspace.peek(name);
    return set == null ? Map.of() : set.scores();
  }
}
