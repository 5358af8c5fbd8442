// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@ExtendWith(RedisExtension.class)
class ScriptLinkerTest {

  private static final String SOURCE =
      """
      local Numbers = {
        -- Not a call: Numbers.unused()
        LIMIT = 2 ^ 4, NEGATIVE = -3, LIMIT_TEXT = '$1, \\\\d',
        offset = tonumber(ARGV[1]),
      }

      function Numbers.even(n)
        return n == 0 or Numbers.odd(n - 1)
      end

      function Numbers.odd(n)
        return n ~= 0 and Numbers.even(n - 1)
      end

      function Numbers.usedByUnused()
        return 1
      end

      function Numbers.unused()
        return Numbers.usedByUnused()
      end

      Numbers.sum = Numbers.offset + Numbers.LIMIT
      return table.concat({
        Numbers.sum, 1 -Numbers.NEGATIVE, Numbers.NEGATIVE ^ 2, Numbers.LIMIT_TEXT,
        #Numbers.LIMIT_TEXT, tostring(Numbers.even(6)),
      }, ' ')
      """;

  private static final String ORDER =
      """
      local Order = {}
      function Order.down(a, b)
        return a > b
      end
      """;

  @Test
  void linkedScriptReturnsWhatItsSourceReturns(RedisServer server) {
    assertThat(server.commandAsString("EVAL", ScriptLinker.link(SOURCE), "0", "5"))
        .isEqualTo(server.commandAsString("EVAL", SOURCE, "0", "5"))
        .startsWith("21 4 9 $1");
  }

  @Test
  void unusedFunctionsAndLookupsOfConstantsAndFunctionsAreRemoved() {
    assertThat(ScriptLinker.link(SOURCE))
        .doesNotContainIgnoringCase("unused")
        .doesNotContain("LIMIT", "NEGATIVE", "Numbers.even", "Numbers.odd")
        .contains("Numbers.offset");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "local t = {1, 3, 2}; table.sort(t, Order.down); return t[1]",
        "local by = {down = Order.down}; return by.down(2, 1) and 3",
        "return Order.down (2, 1) and 3",
        "Order.first = 3; return Order.first",
        "return #'Order.down' + #\"Ab.c\" - string.find('Order.down', '.', 1, true) - 5"
      })
  void everyKindOfReferenceSurvivesLinking(String body, RedisServer server) {
    assertThat(server.commandAsLong("EVAL", ScriptLinker.link(ORDER + body), "0"))
        .isEqualTo(server.commandAsLong("EVAL", ORDER + body, "0"))
        .isEqualTo(3);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Order.dow", "Order.downward", "Order.LIMIT", "Missing.down"})
  void unresolvedMemberIsRejected(String member) {
    assertThatThrownBy(() -> ScriptLinker.link(ORDER + "return " + member + " == nil"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(member);
  }

  /** Scripts are linked on first use, and a module may be needed on a rare path only. */
  @Test
  void everyShippedScriptLinksAndCompiles(RedisServer server) throws IOException {
    Map<String, String> sources = new TreeMap<>();
    try (var files =
        Files.newDirectoryStream(Path.of("src/main/resources/io/monolock/redis"), "*.lua")) {
      for (Path file : files) {
        sources.put(file.getFileName().toString().replace(".lua", ""), Files.readString(file));
      }
    }
    List<String> modules =
        sources.values().stream()
            .flatMap(String::lines)
            .filter(line -> line.contains("-- include "))
            .flatMap(line -> Stream.of(line.split(" ")))
            .toList();
    List<LuaScript> scripts = new ArrayList<>();
    sources.forEach(
        (name, source) -> {
          if (!modules.contains(name) && !source.contains("-- insert body")) {
            scripts.add(LuaScript.load(name));
          }
        });
    assertThat(scripts).isNotEmpty();
    Stream.of("acquire", "acquire_fair", "acquire_shared")
        .forEach(name -> scripts.add(LuaScript.wrapped("acquire_as_member", name)));
    Stream.of("extend", "extend_shared")
        .forEach(name -> scripts.add(LuaScript.wrapped("extend_batch", name)));

    assertThat(scripts)
        .allSatisfy(
            script ->
                assertThat(
                        server.commandAsString("SCRIPT", "LOAD", new String(script.text(), UTF_8)))
                    .isEqualTo(script.hash()));
  }
}
