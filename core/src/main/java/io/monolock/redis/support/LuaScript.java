// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A script that runs on the server, in one step.
 *
 * <p>It is called by its hash. To a server that does not know it, because it is new or was
 * restarted or its scripts were flushed, the whole text is sent over the same connection; from then
 * on it knows the hash.
 */
public final class LuaScript {

  private static final Pattern INCLUDE = Pattern.compile("(?m)^ *-- include (.+)$");

  private static final Pattern MODULE_FUNCTION =
      Pattern.compile("(?ms)^function (\\w+\\.\\w+\\().*?^end$");

  private final String name;
  private final byte[] text;
  private final String hash;

  private LuaScript(String name, String source) {
    this.name = name;
    String text = withoutUnusedFunctions(withIncludes(source));
    this.text = text.getBytes(UTF_8);
    this.hash = sha1(text);
  }

  /** Loads a script from the resources in {@code io/monolock/redis}. */
  public static LuaScript load(String name) {
    return new LuaScript(name, resource(name));
  }

  /**
   * Loads a script wrapped in a template, which has the lines {@code -- insert modules} for the
   * script's includes and {@code -- insert body} for the rest of it.
   */
  public static LuaScript wrapped(String template, String name) {
    Matcher includes = INCLUDE.matcher(resource(name));
    String modules = includes.results().map(MatchResult::group).collect(Collectors.joining("\n"));
    return new LuaScript(
        name,
        resource(template)
            .replace("-- insert modules", modules)
            .replace("-- insert body", includes.replaceAll("")));
  }

  /** Replaces each {@code -- include} line with the files that it names. */
  private static String withIncludes(String source) {
    return INCLUDE
        .matcher(source)
        .replaceAll(
            line ->
                Stream.of(line.group(1).split(" "))
                    .map(LuaScript::resource)
                    .map(Matcher::quoteReplacement)
                    .collect(Collectors.joining()));
  }

  /** Redis allocates every function of a script on each call, whether or not it is used. */
  private static String withoutUnusedFunctions(String source) {
    return MODULE_FUNCTION
        .matcher(source)
        .replaceAll(
            function -> {
              String call = function.group(1);
              return source.indexOf(call) == source.lastIndexOf(call) ? "" : "$0";
            });
  }

  private static String resource(String name) {
    try (InputStream resource =
        LuaScript.class.getResourceAsStream("/io/monolock/redis/" + name + ".lua")) {
      if (resource == null) {
        throw new IllegalStateException(
            "the script " + name + ".lua is missing from the class path");
      }
      return new String(resource.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException("the script " + name + ".lua cannot be read", e);
    }
  }

  public static String sha1(String text) {
    try {
      return HexFormat.of()
          .formatHex(MessageDigest.getInstance("SHA-1").digest(text.getBytes(UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("This Java runtime does not provide SHA-1", e);
    }
  }

  /** Returns the name of the resource; for a wrapped script, that of the inner one. */
  public String name() {
    return name;
  }

  /** Returns the source in UTF-8. The array must not be changed. */
  public byte[] text() {
    return text;
  }

  public String hash() {
    return hash;
  }
}
