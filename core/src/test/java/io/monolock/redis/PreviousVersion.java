// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.monolock.test.RedisServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the scripts of data format 2 on the key {@code lock:a}, as that version calls them. */
record PreviousVersion(RedisServer server) {

  private static final Pattern INCLUDE = Pattern.compile("(?m)^ *-- include (.+)$");
  private static final String TTL = Long.toString(RedisStoreTestBase.LONG.toMillis());

  static String resource(String name) {
    return resource(2, name);
  }

  private static String resource(int format, String name) {
    try (InputStream in =
        PreviousVersion.class.getResourceAsStream(
            "/io/monolock/interop/format" + format + "/" + name)) {
      return new String(in.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns an ACL user as that version documents it. */
  static DocumentedUser user(String name) {
    return resource("users.acl")
        .lines()
        .map(DocumentedUser::new)
        .filter(user -> user.name().equals(name))
        .findFirst()
        .orElseThrow();
  }

  /** Returns a released script of a data format, with its modules. */
  static String script(int format, String script) {
    return INCLUDE
        .matcher(resource(format, script + ".lua"))
        .replaceAll(
            line ->
                Matcher.quoteReplacement(
                    Stream.of(line.group(1).split(" "))
                        .map(name -> resource(format, name + ".lua"))
                        .collect(Collectors.joining())));
  }

  private boolean run(String script, String suffixes, String... args) {
    String text = script(2, script);
    List<String> keys = Stream.of(suffixes.split(" ")).map(suffix -> "lock:a" + suffix).toList();
    return server.commandAsLong(
            Stream.of(List.of("EVAL", text, "" + keys.size()), keys, List.of(args))
                .flatMap(List::stream)
                .toArray(String[]::new))
        > 0;
  }

  boolean acquire(LockType type, String token, String metadata, boolean fenced) {
    String fence = fenced ? " :fence" : "";
    String permits = type == LockType.READER ? "0" : "" + type.permits;
    String[] args = {token, metadata, TTL, fenced ? "1" : "0", "0", permits, "0", "0"};
    return switch (type) {
      case PLAIN -> run("acquire", fence, args);
      case FAIR -> run("acquire_fair", " :shared :queue" + fence, args);
      case PERMIT, READER -> run("acquire_shared", " :shared :about :queue" + fence, args);
    };
  }

  boolean acquire(LockType type, String token) {
    return acquire(type, token, "", false);
  }

  boolean extend(LockType type, String token) {
    return runAsHolder("extend", type, token, TTL);
  }

  boolean release(LockType type, String token) {
    return runAsHolder("release", type, token, "0");
  }

  private boolean runAsHolder(String script, LockType type, String... args) {
    return type.permits == 1
        ? run(script, "", args)
        : run(script + "_shared", " :shared :about", args);
  }
}
