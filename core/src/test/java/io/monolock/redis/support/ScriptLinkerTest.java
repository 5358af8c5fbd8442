// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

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
}
