// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The commands of one script call. A reply is null, a {@code Long}, a {@code String}, a {@code
 * List} or a {@link Status}. As in Redis 7.2 and later, only keys that a read-only command reads
 * are tracked.
 */
public final class RedisCommands {
  private static final Status OK = new Status("OK");
  private static final Set<String> READS =
      Set.of(
          "PTTL",
          "TYPE",
          "HGET",
          "HGETALL",
          "ZCOUNT",
          "ZRANGE",
          "ZRANGEBYSCORE",
          "ZREVRANGEBYSCORE");
  private static final Set<String> NEED_MEMORY = Set.of("SET", "SETRANGE", "HSET", "ZADD", "LPUSH");

  /** Which writes the server accepts. */
  public enum Writes {
    ALL,
    OUT_OF_MEMORY,
    READ_ONLY
  }

  /** A simple string reply. */
  record Status(String text) {}

  private final Keyspace keyspace;
  private final String replicationId;
  private final Writes writes;
  private final Keyspace.@Nullable Tracker tracker;
  private boolean hasWritten;

  /**
   * Prepares one script call.
   *
   * @param tracker null on a connection without tracking
   */
  public RedisCommands(
      Keyspace keyspace, String replicationId, Writes writes, Keyspace.@Nullable Tracker tracker) {
    this.keyspace = keyspace;
    this.replicationId = replicationId;
    this.writes = writes;
    this.tracker = tracker;
  }

  /** Executes a command, or throws an {@link ErrorReplyException}. */
  @Nullable Object execute(List<String> words) {
    String name = words.get(0);
    if (name.equals("TIME")) {
      long micros = keyspace.micros();
      return List.of(Long.toString(micros / 1_000_000), Long.toString(micros % 1_000_000));
    }
    if (name.equals("INFO")) {
      return "master_replid:" + replicationId;
    }
    String key = words.get(1);
    List<String> args = words.subList(2, words.size());
    if (!READS.contains(name)) {
      admitWrite(name);
      return write(name, key, args);
    }
    Object reply = read(name, key, args);
    if (tracker != null) {
      keyspace.track(key, tracker);
    }
    return reply;
  }

  /** Redis checks its memory only until a script has run a write command. */
  private void admitWrite(String name) {
    if (writes == Writes.READ_ONLY) {
      throw new ErrorReplyException("READONLY this server is a replica");
    }
    if (writes == Writes.OUT_OF_MEMORY && !hasWritten && NEED_MEMORY.contains(name)) {
      throw new ErrorReplyException("OOM this server is out of memory");
    }
    hasWritten = true;
  }

  private @Nullable Object read(String name, String key, List<String> args) {
    Value value = keyspace.get(key);
    return switch (name) {
      case "PTTL" ->
          value == null
              ? -2L
              : value.expiresAt() == Value.NO_EXPIRY ? -1L : value.expiresAt() - keyspace.millis();
      case "TYPE" ->
          new Status(value == null ? "none" : value.type().name().toLowerCase(Locale.ROOT));
      case "HGET" -> typed(key, Value.Type.HASH).fields().get(args.get(0));
      case "HGETALL" ->
          typed(key, Value.Type.HASH).fields().entrySet().stream()
              .flatMap(field -> Stream.of(field.getKey(), field.getValue()))
              .toList();
      case "ZCOUNT" -> SortedSets.count(typed(key, Value.Type.ZSET).scores(), args);
      case "ZRANGEBYSCORE" -> range(key, args, "BYSCORE");
      case "ZREVRANGEBYSCORE" -> range(key, args, "BYSCORE", "REV");
      default -> range(key, args);
    };
  }

  private List<String> range(String key, List<String> args, String... options) {
    List<String> all = new ArrayList<>(args);
    all.addAll(List.of(options));
    return SortedSets.range(typed(key, Value.Type.ZSET).scores(), all);
  }

  private @Nullable Object write(String name, String key, List<String> args) {
    return switch (name) {
      case "SET" -> set(key, args);
      case "GETEX" -> {
        String text = keyspace.get(key) == null ? null : typed(key, Value.Type.STRING).text();
        if (!args.isEmpty()) {
          long unused = expire(key, keyspace.millis() + integer(args.get(1)));
        }
        yield text;
      }
      case "SETRANGE" -> {
        if (!args.get(1).isEmpty()) {
          throw new UnsupportedOperationException("SETRANGE is simulated only with an empty value");
        }
        yield (long) typed(key, Value.Type.STRING).text().length();
      }
      case "DEL" -> delete(key) + args.stream().mapToLong(this::delete).sum();
      case "PEXPIRE" -> expire(key, keyspace.millis() + integer(args.get(0)));
      case "PEXPIREAT" -> expire(key, integer(args.get(0)));
      case "LPUSH" -> {
        Value list = typed(key, Value.Type.LIST).pushed();
        keyspace.put(key, list);
        yield (long) list.text().length();
      }
      case "HSET" -> setFields(key, args);
      case "HDEL", "ZREM" ->
          remove(key, name.equals("HDEL") ? Value.Type.HASH : Value.Type.ZSET, args);
      case "ZADD" -> {
        Value set = typed(key, Value.Type.ZSET);
        yield SortedSets.add(set.scores(), args, next -> keyspace.put(key, set.withScores(next)));
      }
      default -> throw new UnsupportedOperationException(name + " is not simulated; add it here");
    };
  }

  private @Nullable Status set(String key, List<String> args) {
    List<String> options = args.subList(1, args.size());
    long expiresAt = Value.NO_EXPIRY;
    if (options.contains("PX") || options.contains("PXAT")) {
      long time =
          integer(options.get(Math.max(options.indexOf("PX"), options.indexOf("PXAT")) + 1));
      if (time <= 0) {
        throw new ErrorReplyException("ERR invalid expire time in 'set' command");
      }
      expiresAt = time + (options.contains("PX") ? keyspace.millis() : 0);
    }
    if (options.contains("NX") && keyspace.get(key) != null) {
      return null;
    }
    keyspace.put(key, Value.string(args.get(0), expiresAt));
    return OK;
  }

  private long delete(String key) {
    if (keyspace.get(key) == null) {
      return 0;
    }
    keyspace.put(key, null);
    return 1;
  }

  private long expire(String key, long time) {
    Value value = keyspace.get(key);
    if (value == null) {
      return 0;
    }
    keyspace.put(key, time <= keyspace.millis() ? null : value.expiringAt(time));
    return 1;
  }

  private long setFields(String key, List<String> args) {
    Value hash = typed(key, Value.Type.HASH);
    Map<String, String> fields = new LinkedHashMap<>(hash.fields());
    for (int i = 0; i < args.size(); i += 2) {
      fields.put(args.get(i), args.get(i + 1));
    }
    keyspace.put(key, hash.withFields(fields));
    return (long) fields.size() - hash.fields().size();
  }

  private long remove(String key, Value.Type type, List<String> members) {
    Value value = typed(key, type);
    Map<String, String> fields = new LinkedHashMap<>(value.fields());
    Map<String, Double> scores = new HashMap<>(value.scores());
    long removed = 0;
    for (String member : members) {
      removed += fields.remove(member) != null || scores.remove(member) != null ? 1 : 0;
    }
    if (removed > 0) {
      boolean isEmpty = fields.isEmpty() && scores.isEmpty();
      keyspace.put(key, isEmpty ? null : value.withFields(fields).withScores(scores));
    }
    return removed;
  }

  /** Returns the value, or an empty one if the key does not exist. */
  private Value typed(String key, Value.Type type) {
    Value value = keyspace.get(key);
    if (value != null && value.type() != type) {
      throw new ErrorReplyException("WRONGTYPE the key holds another type of value");
    }
    return value == null ? Value.empty(type) : value;
  }

  private static long integer(String text) {
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw new ErrorReplyException("ERR value is not an integer or out of range");
    }
  }
}
