// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.lang.reflect.Method;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.context.expression.StandardBeanExpressionResolver;
import org.springframework.mock.env.MockEnvironment;
import org.springframework.util.ReflectionUtils;

/** Follows the advice for a mistaken key literally, and checks the key that results. */
class KeyAdviceTest {

  private static final Pattern EXPRESSION = Pattern.compile("keys = \"([^\"]*)\"");

  private final Method pay = ReflectionUtils.findMethod(Orders.class, "pay", (Class<?>[]) null);
  private final ConfigurableBeanFactory beans = new DefaultListableBeanFactory();

  public record Customer(String name) {}

  interface Orders {
    void pay(long id, int id2, Customer customer);
  }

  private KeyExpressions parse(String expression) {
    beans.setBeanExpressionResolver(new StandardBeanExpressionResolver());
    String resolved = new AttributeResolver(beans, new MockEnvironment()).resolveSpel(expression);
    return KeyExpressions.parse("pay", "", List.of(resolved), pay, beans);
  }

  private String keyAfterFollowingAdviceOf(ThrowingCallable mistake) {
    Throwable error = catchThrowable(mistake);
    Matcher advice = EXPRESSION.matcher(error.getMessage());
    assertThat(advice.find()).as(error.getMessage()).isTrue();
    Object[] arguments = {4, 2, new Customer("kim")};
    return String.join(" ", parse(advice.group(1)).evaluate(null, arguments));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          order:#id                 | order:4
          order-#id                 | order-4
          order: + #id              | order:4
          order:{id}                | order:4
          order:{#id}:lock          | order:{4}:lock
          #id:#id2                  | 4:2
          order:#id#id2             | order:42
          #id#id2                   | 42
          user:#customer.name/#p0   | user:kim/4
          user:#customer.name()     | user:kim
          user:#customer?.name      | user:kim
          customer-#id              | customer-4
          daily:report              | daily:report
          room#5                    | room#5
          {reports}:daily           | {reports}:daily
          """)
  void adviceForInvalidExpressionGivesIntendedKey(String text, String key) {
    assertThat(keyAfterFollowingAdviceOf(() -> parse(text))).isEqualTo(key);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          #id                       | 4
          order:#id                 | order:4
          order:#{id}               | order:4
          order:#{#id}              | order:4
          'user:' + #customer.name  | user:kim
          'order:#id'               | order:4
          'order:#id:' + #id2       | order:4
          """)
  void adviceForParameterInLiteralGivesIntendedKey(String text, String key) {
    assertThat(keyAfterFollowingAdviceOf(() -> KeyExpressions.checkLiteral(text, pay)))
        .isEqualTo(key);
  }

  @ParameterizedTest
  @ValueSource(strings = {"'order:' + id", "{id,#id2}", "id ?: #id2"})
  void forgottenHashSignIsNamed(String text) {
    assertThat(catchThrowable(() -> parse(text))).hasMessageEndingWith("the parameter is #id");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "order:#orderId",
        "order:id",
        "'order:#id",
        "'order:' #id",
        "o:{0}",
        "o:%s",
        "o:#{id}",
        "o:#{#id}"
      })
  void textThatMayNameParameterGetsExampleInsteadOfLiteral(String text) {
    assertThat(keyAfterFollowingAdviceOf(() -> parse(text))).isEqualTo("order:4");
  }
}
