// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.RedisStoreTestBase.ALICE;
import static io.monolock.redis.RedisStoreTestBase.BOB;

import io.monolock.redis.support.LuaScript;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A generated state of the lock {@code a}, as the commands that create it: mostly an ordinary one,
 * and otherwise with expired holders, leftovers, evicted keys or application data.
 */
final class ScriptState {

  /** The server's time in ms. It is so far ahead that no key really expires. */
  static final long NOW = 4_102_444_800_000L;

  static final long TTL = 60_000;
  static final List<String> TOKENS = List.of(ALICE, BOB, "c".repeat(22), "d".repeat(22));

  private static final String UNKNOWN = "monolock:unknown-owner";
  private static final long FENCE_LIMIT = 1L << 52;

  private final SplittableRandom random;
  private final List<String> commands = new ArrayList<>();

  ScriptState(SplittableRandom random) {
    this.random = random;
    switch (random.nextInt(12)) {
      case 0, 1, 2 -> {}
      case 3 -> add("SET", "a", pick(ALICE + "about", "", "application data"));
      case 4 -> addOtherData("a");
      default -> addHolders();
    }
    for (String key : List.of("a", "a:shared", "a:about")) {
      switch (random.nextInt(30)) {
        case 0, 1 -> add("DEL", key);
        case 2 -> add("PERSIST", key);
        case 3 -> addOtherData(key);
        default -> {}
      }
    }
    switch (random.nextInt(30)) {
      case 0, 1 -> add("HSET", "a:queue", BOB, "1 " + (NOW + pick(0, 1_000)) + pick(" x", " p"));
      case 2 -> addOtherData("a:queue");
      default -> {}
    }
    switch (random.nextInt(4)) {
      case 0 -> {}
      case 1 -> addOtherData("a:fence");
      default -> {
        long last = pick(7L, NOW * 1_000 + 500, NOW * 1_000 + 2_000, FENCE_LIMIT - pick(1, 2));
        add("SET", "a:fence", last + " " + pick(ALICE, BOB));
      }
    }
  }

  private void addHolders() {
    long last = NOW;
    for (String token : TOKENS) {
      if (random.nextInt(5) < 2) {
        last = Math.max(last, addHolder(token));
      }
    }
    if (oneIn(8)) {
      long expiry = expiry();
      add("ZADD", "a:shared", expiry, UNKNOWN);
      last = Math.max(last, expiry);
    }
    add("SET", "a", "monolock:shared:1");
    for (String key : List.of("a", "a:shared", "a:about")) {
      add("PEXPIREAT", key, last);
    }
  }

  private long addHolder(String token) {
    long expiry = expiry();
    int weight = pick(1, 1, 1, 2, 3);
    // A version without weights extends or releases a token without its extra members.
    if (weight == 1 || !oneIn(6)) {
      add("ZADD", "a:shared", expiry, token);
      add("HSET", "a:about", token, "about");
    }
    long extrasExpiry = oneIn(6) ? Math.min(expiry, expiry()) : expiry;
    String prefix = "#" + LuaScript.sha1(token).substring(0, 17);
    for (int extra = 2; extra <= weight; extra++) {
      add("ZADD", "a:shared", extrasExpiry, prefix + "000" + extra);
    }
    return expiry;
  }

  private long expiry() {
    return NOW + (oneIn(8) ? pick(-1_000L, 0L) : pick(1L, TTL - 1, TTL, TTL + 1));
  }

  private void addOtherData(String key) {
    add("DEL", key);
    switch (random.nextInt(3)) {
      case 0 -> add("SET", key, "text");
      case 1 -> add("HSET", key, "field", "value");
      default -> add("ZADD", key, 1, "member");
    }
    if (random.nextBoolean()) {
      add("PEXPIREAT", key, NOW + TTL);
    }
  }

  /** Returns one of the choices, from the same seed as the state. */
  @SafeVarargs
  final <T> T pick(T... choices) {
    return choices[random.nextInt(choices.length)];
  }

  boolean oneIn(int cases) {
    return random.nextInt(cases) == 0;
  }

  private void add(Object... words) {
    commands.add(Stream.of(words).map(String::valueOf).collect(Collectors.joining("\t", "", "\t")));
  }

  /** Returns one command per line, with a tab after each word. */
  @Override
  public String toString() {
    return String.join("\n", commands);
  }
}
