// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.expression.Expression;
import org.springframework.expression.spel.SpelCompilerMode;
import org.springframework.expression.spel.SpelParserConfiguration;
import org.springframework.expression.spel.standard.SpelExpressionParser;

class KeyRootTest {

  @Test
  void argumentTypesMayChangeWithCompilerEnabled() throws NoSuchMethodException {
    Method method = Object.class.getMethod("equals", Object.class);
    Expression key =
        new SpelExpressionParser(new SpelParserConfiguration(SpelCompilerMode.IMMEDIATE, null))
            .parseExpression("'order:' + #root.args[0]");

    for (Object argument : List.of("a", "b", "c", "d", 5L)) {
      assertThat(key.getValue(new KeyRoot(method, new Object[] {argument}, this)))
          .isEqualTo("order:" + argument);
    }
  }
}
