// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.spring.Locked;
import io.monolock.spring.aop.keys.KeyExpressions;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Calendar;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.TimeZone;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.support.StaticListableBeanFactory;
import reactor.core.publisher.Mono;

/** Equal values convert to the same key text in every process; other values are rejected. */
class KeyTextsTest {

  private static final Instant NOON = Instant.parse("2026-03-01T12:00:00.123Z");

  @Locked(keys = "#value")
  Mono<String> work(Object value) {
    return Mono.empty();
  }

  private Collection<String> keys(String expression, Object value) throws Exception {
    return KeyExpressions.parse(
            "@Locked on work",
            "",
            List.of(expression),
            getClass().getDeclaredMethod("work", Object.class),
            new StaticListableBeanFactory())
        .evaluate(this, new Object[] {value});
  }

  private void assertKeyText(Object value, String text) throws Exception {
    assertThat(keys("#value", value)).containsExactly(text);
    assertThat(keys("'a:' + #value", value)).containsExactly("a:" + text);
    assertThat(keys("#value + ':a'", value)).containsExactly(text + ":a");
  }

  private void assertRejected(Object value) {
    for (String expression : List.of("#value", "'a:' + #value", "#value + ':a'")) {
      assertThatThrownBy(() -> keys(expression, value))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("@Locked on work: the expression \"" + expression + "\"")
          .hasMessageContaining("got " + value.getClass().getTypeName());
    }
  }

  private enum Hall {
    GREAT {
      @Override
      public String toString() {
        return "the great hall";
      }
    }
  }

  @Test
  void simpleValuesAreConverted() throws Exception {
    assertKeyText("b", "b");
    assertKeyText(7L, "7");
    assertKeyText(0.5, "0.5");
    assertKeyText(new UUID(1, 2), "00000000-0000-0001-0000-000000000002");
    assertKeyText(LocalDate.of(2026, 3, 1), "2026-03-01");
    assertKeyText(Hall.GREAT, "GREAT");
  }

  @Test
  void dateTextIsIndependentOfTimeZone() throws Exception {
    TimeZone before = TimeZone.getDefault();
    try {
      for (String zone : List.of("UTC", "Asia/Tokyo")) {
        TimeZone.setDefault(TimeZone.getTimeZone(zone));
        assertKeyText(Date.from(NOON), "2026-03-01T12:00:00.123Z");
        assertKeyText(Timestamp.from(NOON), "2026-03-01T12:00:00.123Z");
        assertKeyText(java.sql.Date.valueOf("2026-03-01"), "2026-03-01");
        assertKeyText(java.sql.Time.valueOf("12:00:00"), "12:00:00");
      }
    } finally {
      TimeZone.setDefault(before);
    }
  }

  @Test
  void inetAddressTextIgnoresHostName() throws Exception {
    assertKeyText(address("shop.example"), "10.0.0.1");
    assertKeyText(address(null), "10.0.0.1");
  }

  private static InetAddress address(String name) throws UnknownHostException {
    return InetAddress.getByAddress(name, new byte[] {10, 0, 0, 1});
  }

  private static final class Order {}

  private record Labelled(String status) {}

  @Test
  void objectsWithoutStableTextAreRejected() {
    assertRejected(new Order());
    assertRejected(new Labelled("new"));
    assertRejected(Calendar.getInstance());
    assertRejected(new byte[] {1, 2, 3});
  }

  /** The order of the elements may differ, and {@code 'a:1,2'} would not exclude {@code 'a:1'}. */
  @Test
  void collectionYieldsSeveralKeysAndCannotBeConcatenated() throws Exception {
    assertThat(keys("#value", List.of(1, 2))).containsExactly("1", "2");
    assertThat(keys("#value.!['a:' + #this]", List.of(1, 2))).containsExactly("a:1", "a:2");
    assertThatThrownBy(() -> keys("'a:' + #value", List.of(1, 2)))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void methodArgumentsInExpressionsAreStillConverted() throws Exception {
    assertThat(keys("'abc'.substring(#value)", "1")).containsExactly("bc");
    assertThat(keys("'order:'.concat(#value)", 7L)).containsExactly("order:7");
  }
}
