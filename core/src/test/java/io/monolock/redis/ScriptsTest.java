// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.lettuce.core.RedisCommandExecutionException;
import io.monolock.redis.support.LuaScript;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the Lua scripts directly, without the Java code that supplies valid arguments. */
@ExtendWith(RedisExtension.class)
class ScriptsTest extends RedisStoreTestBase {

  private final RedisServer server;

  ScriptsTest(RedisServer server) {
    this.server = server;
  }

  private static String text(String script) {
    return new String(LuaScript.load(script).text(), UTF_8);
  }

  private static String source(String script) {
    try (InputStream resource = ScriptsTest.class.getResourceAsStream(script + ".lua")) {
      return new String(resource.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private Object eval(String script, List<String> keys, String... args) {
    List<String> words = new ArrayList<>(List.of("EVAL", text(script), "" + keys.size()));
    words.addAll(keys);
    words.addAll(List.of(args));
    return server.command(words.toArray(String[]::new));
  }

  private void assertError(String script, List<String> keys, String... args) {
    assertThatExceptionOfType(RedisCommandExecutionException.class)
        .isThrownBy(() -> eval(script, keys, args));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"0", "-1", "abc", "", "1.5", "1e3", "inf", "nan", " 1", "99999999999999999999"})
  void invalidTtlIsRejectedAndChangesNothing(String ttl) {
    server.command("SET", "lock:a", ALICE, "PX", "60000");
    assertError("extend", List.of("lock:a"), ALICE, ttl);
    assertError("acquire", List.of("lock:a"), ALICE, "", ttl, "0", "0");
    assertError("acquire", List.of("lock:a", "lock:a:fence"), ALICE, "", ttl, "1", "0");
    assertError("acquire", List.of("lock:b"), ALICE, "", ttl, "0", "0");
    assertError("acquire", List.of("lock:a", "lock:b"), ALICE, "", ttl, "0", "0");
    assertError("transfer", List.of("lock:a"), ALICE, BOB, "", ttl, "0");
    List<String> shared = List.of("lock:a", "lock:a:shared", "lock:a:about");
    List<String> queued =
        List.of("lock:a", "lock:a:shared", "lock:a:about", "lock:a:queue", "lock:a:queue:overflow");
    assertError("acquire_shared", queued, ALICE, "", ttl, "0", "0", "0", "0", "0");
    assertError("extend_shared", shared, ALICE, ttl);
    assertError("acquire_shared", queued, BOB, "", ttl, "0", "0", "2", "0", "0", ALICE);
    assertError("acquire_fair", queued, ALICE, "", ttl, "0", "0", "1", "0", "0");
    assertError("acquire_fair", queued, BOB, "", ttl, "0", "0", "1", "0", "0", ALICE);
    assertThat(server.commandAsString("GET", "lock:a")).isEqualTo(ALICE);
    assertThat(server.commandAsLong("PTTL", "lock:a")).isBetween(40_000L, 60_000L);
    assertThat(server.commandAsLong("EXISTS", "lock:b")).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"-1", "abc", "", "1.5", "99999999999999999999"})
  void invalidKeepForIsRejectedAndChangesNothing(String keepFor) {
    server.command("SET", "lock:a", ALICE, "PX", "60000");
    assertError("release", List.of("lock:a"), ALICE, keepFor);
    assertError(
        "release_shared", List.of("lock:a", "lock:a:shared", "lock:a:about"), ALICE, keepFor);
    assertThat(server.commandAsLong("PTTL", "lock:a")).isBetween(40_000L, 60_000L);
  }

  @Test
  void scriptsReturnDocumentedReplyCodes() {
    List<String> a = List.of("lock:a");
    List<String> ab = List.of("lock:a", "lock:b");
    assertThat(eval("acquire", a, ALICE, "", "60000", "0", "0")).isEqualTo(2L);
    assertThat(eval("acquire", a, ALICE, "", "60000", "0", "0")).isEqualTo(3L);
    assertThat(eval("acquire", ab, ALICE, "", "60000", "0", "0")).isEqualTo(3L);
    assertThat((Long) eval("acquire", ab, BOB, "", "60000", "0", "0"))
        .isBetween(-60_001L, -40_000L);
    server.command("PERSIST", "lock:b");
    assertThat(eval("acquire", ab, BOB, "", "60000", "0", "0")).isEqualTo(-(1L << 36));
    assertThat(eval("transfer", ab, BOB, ALICE, "", "60000", "0")).isEqualTo(0L);
    assertThat(eval("transfer", ab, ALICE, BOB, "", "60000", "0")).isEqualTo(2L);
    assertThat(eval("force_release", a)).isEqualTo(1L);
    List<String> shared = List.of("lock:a", "lock:a:shared", "lock:a:about");
    List<String> queued =
        List.of("lock:a", "lock:a:shared", "lock:a:about", "lock:a:queue", "lock:a:queue:overflow");

    assertThat(eval("acquire_shared", queued, ALICE, "", "60000", "0", "0", "0", "0", "0"))
        .isEqualTo(List.of(2L));
    assertThat((Long) eval("acquire", a, BOB, "", "60000", "0", "0"))
        .isBetween(-(1L << 46) - 60_001, -(1L << 46) - 40_000);
    assertThat((Long) eval("acquire", a, BOB, "", "60000", "0", "1"))
        .isBetween(-(1L << 46) - 60_001, -(1L << 46) - 40_000);
    assertThat(eval("force_release", a)).isEqualTo(2L);
    assertThat(eval("force_release", shared)).isEqualTo(1L);
    assertThat(eval("force_release", shared)).isEqualTo(0L);
    assertThat(server.commandAsLong("EXISTS", "lock:a:shared", "lock:a:about")).isZero();
    assertThat(eval("inspect", a, "9").toString()).isEqualTo("[-2]");
  }

  @Test
  void eachScriptDocumentsItsKeysAndResult() {
    for (String script : allScripts()) {
      String header =
          source(script)
              .lines()
              .skip(1)
              .takeWhile(line -> line.startsWith("--") && !line.contains("SPDX"))
              .collect(Collectors.joining("\n"));
      assertThat(header).as(script).matches("(?s)-- Module .*|.*\n-- KEYS.*\n-- Returns .*");
      // Lua's stack is small. Only the holders module unpacks, and its lists are bounded.
      assertThat(script.equals("holders") ? "" : source(script)).doesNotContain("unpack");
    }
  }

  @Test
  void noScriptReadsAnArgumentByPosition() {
    assertThat(allScripts())
        .allSatisfy(script -> assertThat(source(script)).doesNotContainPattern("ARGV\\[\\d"));
  }

  @Test
  void argumentsAreSetByName() {
    LuaScript acquire = LuaScript.load("acquire");

    assertThat(acquire.args().with("ttl", "5").with("token", ALICE).with("fenced", null).toArray())
        .containsExactly(ALICE, "", "5");
    assertThatExceptionOfType(IllegalArgumentException.class)
        .isThrownBy(() -> acquire.args().with("permits", "2"))
        .withMessageContainingAll("acquire.lua", "permits", "ttl");
  }

  @Test
  void moduleDeclaresOnlyItsOwnTable() {
    assertThat(
            allScripts().stream()
                .map(ScriptsTest::source)
                .filter(text -> text.matches("(?s)[^\n]*\n-- Module .*")))
        .isNotEmpty()
        .allSatisfy(
            text -> assertThat(text.lines().filter(line -> line.startsWith("local "))).hasSize(1));
  }

  /** A native image contains only the resources that its configuration lists. */
  @Test
  void nativeImageConfigIncludesEveryScript() throws IOException {
    String file = "/META-INF/native-image/io.monolock/monolock-core/resource-config.json";
    String config;
    try (InputStream resource = ScriptsTest.class.getResourceAsStream(file)) {
      config = new String(resource.readAllBytes(), UTF_8);
    }
    Matcher pattern = Pattern.compile("\"pattern\": \"(.+)\"").matcher(config);

    assertThat(pattern.find()).isTrue();
    assertThat(allScripts())
        .allSatisfy(
            script ->
                assertThat("io/monolock/redis/" + script + ".lua")
                    .matches(pattern.group(1).replace("\\\\", "\\")));
  }

  private static List<String> allScripts() {
    try (Stream<Path> files =
        Files.list(Path.of(ScriptsTest.class.getResource("acquire.lua").toURI()).getParent())) {
      List<String> names =
          files
              .map(file -> file.getFileName().toString())
              .filter(name -> name.endsWith(".lua"))
              .map(name -> name.replace(".lua", ""))
              .toList();
      assertThat(names).contains("acquire", "release", "version");
      return names;
    } catch (IOException | URISyntaxException e) {
      throw new AssertionError(e);
    }
  }

  private static final Pattern CALL = Pattern.compile("redis\\.p?call\\(([^)]*)\\)?");
  private static final Pattern ALLOWED =
      Pattern.compile(
          "'(TIME|GETEX|SET|PTTL|PEXPIRE|DEL)'|'INFO', '(replication|server)'"
              + "|'[A-Z]+', KEYS\\[[\\w.]+\\](,.*)?",
          Pattern.DOTALL);

  /** Some managed services inspect scripts and reject calls whose keys are not evident. */
  @Test
  void eachCallNamesItsCommandAndItsKey() {
    for (String script : allScripts()) {
      String code = source(script).replaceAll("--.*", "");
      assertThat(code).as(script).doesNotContain("redis[", "redis.call,", "redis.pcall,");
      assertThat(CALL.matcher(code).results().map(call -> call.group(1)))
          .as(script)
          .hasSize(code.split("redis\\.p?call", -1).length - 1)
          .allMatch(ALLOWED.asMatchPredicate());
    }
  }

  /** In Lua 5.4, as on Dragonfly, a power is a float, and so is every reply computed from it. */
  @ParameterizedTest
  @ValueSource(
      strings = {"acquire", "acquire_fair", "acquire_shared", "acquire_readers", "transfer"})
  void grantingScriptsComputeNoPowers(String script) {
    assertThat(text(script).replaceAll("'[^']*'", "")).doesNotContain("^");
  }

  /** In Lua 5.4, math.max compares its arguments without converting strings to numbers. */
  @ParameterizedTest
  @ValueSource(strings = {"acquire", "acquire_fair"})
  void reentryComparesOnlyNumbers(String script) {
    String strictMax =
        "local math = setmetatable({max = function(a, b) return a < b and b or a end}, {__index = math}) ";
    List<String> keys =
        script.equals("acquire")
            ? List.of("a")
            : List.of("a", "shared", "about", "queue", "overflow");
    List<String> words =
        new ArrayList<>(List.of("EVAL", strictMax + text(script), "" + keys.size()));
    words.addAll(keys);
    words.addAll(List.of(ALICE, "", "60000", "0", "0", "1", "0", "0"));
    server.command("SET", "a", ALICE, "PX", "30000");

    assertThat(server.command(words.toArray(String[]::new))).isIn(3L, List.of(3L));
  }
}
