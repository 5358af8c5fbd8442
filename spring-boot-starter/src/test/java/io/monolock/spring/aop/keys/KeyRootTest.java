// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;

class KeyRootTest {

  @Test
  void argumentTypesMayChangeWithCompilerEnabled() throws NoSuchMethodException {
    Method method = Object.class.getMethod("equals", Object.class);
    SpelExpression key = new SpelExpressionParser().parseRaw("'order:' + #root.args[0]");

    for (Object argument : List.of("a", 5L)) {
      assertThat(key.getValue(new KeyRoot(method, new Object[] {argument}, this)))
          .isEqualTo("order:" + argument);
      key.compileExpression();
    }
  }
}
